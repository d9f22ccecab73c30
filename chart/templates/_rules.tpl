{{- /* Parts of the schema that occur twice, or are too long to read in place. */ -}}

{{- /* The name of a Secret, a claim or a class. */ -}}
{{- define "mha4rdb.reference" -}}
type: string
maxLength: 253
pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'
{{- end }}

{{- define "mha4rdb.serviceName" -}}
type: string
maxLength: 63
x-kubernetes-validations:
  - rule: self.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
    message: use lower-case letters, digits and inner hyphens, starting with a letter
{{- end }}

{{- /* A user's additions to an object of that kind. The operator checks them (kube/operator/extension.c). */ -}}
{{- define "mha4rdb.extension" -}}
type: object
properties:
  metadata:
    description: The {{ . }}'s labels and annotations.
    type: object
    properties:
      labels: {description: Extra labels., type: object, additionalProperties: {type: string}}
      annotations: {description: Extra annotations., type: object, additionalProperties: {type: string}}
  spec: {description: Fields of a {{ . }}'s spec., type: object, x-kubernetes-preserve-unknown-fields: true}
{{- end }}

{{- /* CEL for a spec's major version of PostgreSQL, or '' if the tag does not show it. */ -}}
{{- define "mha4rdb.major" -}}
(has({{ . }}.image) ? {{ . }}.image.find('postg[a-z]*:[12][0-9]([.@-][^/]*)?$').find('[0-9]+') : '17')
{{- end }}

{{- define "mha4rdb.class" -}}
(has({{ . }}.storageClassName) ? {{ . }}.storageClassName : has({{ . }}.storageClass) ? {{ . }}.storageClass : '(default)')
{{- end }}

{{- /* Refuses settings in each spelling that a server accepts. Takes the reason, then patterns with spaces between them.
These are the usual mistakes: the pod checks the rest (kube/pod/configure.c). */ -}}
{{- define "mha4rdb.refuseSettings" -}}
{{- $names := rest . | join " " | replace " " "|" | replace "_" "[-_]" -}}
{{- $test := printf "name.matches('(?i)^((loose|skip|enable|disable|maximum)[-_])*(%s)$')" $names -}}
- rule: "!self.exists(name, {{ $test }})"
  messageExpression: "'remove %s: {{ first . }}'.format([self.filter(name, {{ $test }})[0]])"
{{- end }}

{{- define "mha4rdb.settingsRules" -}}
- rule: self.all(name, name.matches('^[A-Za-z][-A-Za-z0-9_.]{0,99}$'))
  message: a setting's name has only letters, digits, underscores, hyphens and dots; write it like max_connections
{{ include "mha4rdb.refuseSettings" (list "failover without data loss depends on it"
  "rpl_semi_sync_.* semisync.* init_rpl_role sync_binlog sync_relay_log innodb_flush_log_at_trx_commit relay_log_recovery"
  "(super_)?read_only offline_mode (slave|replica)_start log_bin log_(slave|replica)_updates binlog_format binlog_error_action"
  "gtid_(strict_)?mode enforce_gtid_consistency binlog_(do|ignore)_db replicate_(wild_)?(do|ignore|rewrite)_.* replicate_same_server_id"
  "(slave|replica)_(skip_errors|preserve_commit_order) grant_tables wsrep_on"
  "synchronous_commit synchronous_standby_names fsync full_page_writes restart_after_crash hot_standby wal_log_hints"
  "primary_conninfo primary_slot_name recovery_target.* recovery_min_apply_delay promote_trigger_file") }}
{{ include "mha4rdb.refuseSettings" (list "the operator sets the paths, addresses and identity of each server"
  "server_id port bind_address networking socket datadir pid_file user log_basename log_bin_index relay_log(_index)?"
  "listen_addresses unix_socket_directories data_directory (config|hba|ident)_file include(_dir|_if_exists)?") }}
{{- end }}

{{- /* The fields that say where backups are. */ -}}
{{- define "mha4rdb.repository" -}}
claimName:
  description: A PersistentVolumeClaim in this namespace. Every database pod mounts it, so it must be ReadWriteMany.
  {{- include "mha4rdb.reference" . | nindent 2 }}
bucket:
  description: An S3 bucket.
  type: object
  required: [name]
  x-kubernetes-validations:
    - rule: has(self.secretName) || has(self.useServiceAccount) && self.useServiceAccount
      message: set secretName for keys, or useServiceAccount for the cloud role of the pods' ServiceAccount
    - rule: "!has(self.kmsKeyId) || has(self.serverSideEncryption) && self.serverSideEncryption == 'aws:kms'"
      message: "kmsKeyId needs serverSideEncryption: aws:kms"
  properties:
    name:
      description: The bucket's name.
      type: string
      maxLength: 63
      x-kubernetes-validations:
        - rule: self.matches('^[A-Za-z0-9][-A-Za-z0-9._]*$')
          message: give only the bucket's name, without s3://; a folder goes in path
    endpoint:
      description: The server's URL. The default is Amazon S3.
      type: string
      maxLength: 253
      x-kubernetes-validations:
        - rule: self.matches('^https?://[[:graph:]]+$')
          message: write it like https://s3.example.com
    region: {description: The bucket's region., type: string, maxLength: 63, pattern: '^[-A-Za-z0-9_.]*$'}
    path: {description: A folder in the bucket. Each cluster has its own folder below it., type: string, maxLength: 200, pattern: '^[^[:cntrl:]]*$'}
    secretName:
      description: A Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and ca.crt if the endpoint has a private CA.
      {{- include "mha4rdb.reference" . | nindent 6 }}
    useServiceAccount:
      description: Use the cloud role of the ServiceAccount NAME-mha4rdb, by EKS's IRSA or Pod Identity, in place of the Secret's keys.
      type: boolean
    serverSideEncryption:
      description: How the bucket is to encrypt what is uploaded, on top of mha4rdb's own encryption. A bucket whose default is aws:kms needs it.
      type: string
      enum: [AES256, "aws:kms"]
    kmsKeyId: {description: The ID or ARN of the KMS key. The default is the account's key for S3., type: string, maxLength: 2048, pattern: '^[[:graph:]]+$'}
{{- end }}
