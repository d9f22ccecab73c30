{{- /* The schema of spec.databases, spec.accounts and spec.initSQL. */ -}}

{{- /* The name of a database or an account. Takes its longest length, and the reserved names. */ -}}
{{- define "mha4rdb.sqlName" -}}
type: string
maxLength: {{ index . 0 }}
x-kubernetes-validations:
  - rule: self.matches(r'^[!-~]([ -~]*[!-~])?$') && !self.contains('\\')
    message: use printable ASCII characters, without a backslash or a space at either end
  - rule: "!self.matches('(?i)^({{ index . 1 }})$')"
    message: this name is reserved for the server or mha4rdb; choose another
{{- end }}

{{- define "mha4rdb.databaseName" -}}
{{ include "mha4rdb.sqlName" (list 63 "mysql|sys|information_schema|performance_schema|postgres|template[01]|mha4rdb.*") }}
{{- end }}

{{- define "mha4rdb.declaredRules" -}}
- rule: >-
    !has(self.databases) || self.databases.all(d, !has(d.owner) || d.owner == self.application.user ||
    d.name != self.application.database && has(self.accounts) && self.accounts.exists(a, a.name == d.owner))
  fieldPath: .databases
  message: an owner must be application.user or one of accounts, and the application's database keeps its owner
- rule: self.engine == 'postgresql' || !has(self.databases) || !self.databases.exists(d, has(d.extensions))
  fieldPath: .databases
  message: only PostgreSQL has extensions; load a plugin through settings
- rule: "!has(self.accounts) || !self.accounts.exists(a, a.name == self.application.user && has(a.passwordSecretName))"
  fieldPath: .accounts
  message: the application's password is in the Secret NAME-app; give that account only grants
{{- end }}

{{- define "mha4rdb.declared" -}}
databases:
  description: Databases that must exist. One that is removed from this list keeps its data. No pod restarts for a change.
  type: array
  maxItems: 100
  x-kubernetes-list-type: map
  x-kubernetes-list-map-keys: [name]
  items:
    type: object
    required: [name]
    properties:
      name:
        description: The database's name. That of the application's database adds extensions to it.
        {{- include "mha4rdb.databaseName" . | nindent 8 }}
      owner: {description: "The account that owns it, and may use all its tables: application.user, or one of accounts.", type: string, maxLength: 32}
      extensions:
        description: PostgreSQL's extensions, which the image must have. They are never updated or dropped.
        type: array
        maxItems: 100
        x-kubernetes-list-type: set
        items: {type: string, maxLength: 63, pattern: '^[-A-Za-z0-9_.]+$'}
accounts:
  description: Accounts that can log in. One that is removed from this list is locked, and loses its grants. No pod restarts for a change.
  type: array
  maxItems: 100
  x-kubernetes-list-type: map
  x-kubernetes-list-map-keys: [name]
  items:
    type: object
    required: [name]
    x-kubernetes-validations:
      - rule: has(self.passwordSecretName) || !has(self.passwordSecretKey)
        message: passwordSecretKey needs passwordSecretName
    properties:
      name:
        description: The account's name. That of the application's account adds grants to it.
        {{- include "mha4rdb.sqlName" (list 32 "root|mysql([.].*)?|mariadb[.]sys|postgres|public|none|pg_.*|mha4rdb.*") | nindent 8 }}
      passwordSecretName:
        description: A Secret with the password, which is only read. Without it, one is generated into the Secret NAME-account-ACCOUNT.
        {{- include "mha4rdb.reference" . | nindent 8 }}
      passwordSecretKey: {description: The password's key in that Secret. The default is password., type: string, maxLength: 253, pattern: '^[-._A-Za-z0-9]+$'}
      grants:
        description: What it may do in which database, also with tables that are created later. A grant that is removed is revoked.
        type: array
        maxItems: 100
        x-kubernetes-list-type: map
        x-kubernetes-list-map-keys: [database]
        items:
          type: object
          required: [database, access]
          properties:
            database:
              description: The database, which must exist or be in databases.
              {{- include "mha4rdb.databaseName" . | nindent 14 }}
            access: {description: "read selects rows, write also changes them, and all also creates tables.", type: string, enum: [read, write, all]}
initSQL:
  description: SQL that a new cluster runs once in the application's database, before any client can connect. It never runs on existing or restored data.
  type: object
  x-kubernetes-validations:
    - rule: has(self.text) != has(self.configMapName)
      message: set exactly one of text and configMapName
  properties:
    text: {description: The script. A longer one goes into a ConfigMap., type: string, maxLength: 32768}
    configMapName:
      description: A ConfigMap with a script under each key. They run in the order of the keys.
      {{- include "mha4rdb.reference" . | nindent 6 }}
{{- end }}
