# PostgreSQL with a second database, an extension, two more accounts and a first table.
# The analyst's password is generated into the Secret orders-account-analyst. Create the other one, before or afterwards:
#   kubectl create secret generic etl --from-file=password
apiVersion: mha4rdb.io/v1
kind: DatabaseCluster
metadata: {name: orders}
spec:
  engine: postgresql
  image: postgres:17
  storage: {size: 20Gi}
  resources: {requests: {cpu: 500m, memory: 2Gi}}
  databases:
    - {name: app, extensions: [pg_trgm]}
    - {name: reports, owner: etl}
  accounts:
    - name: etl
      passwordSecretName: etl
      grants: [{database: app, access: read}]
    - name: analyst
      grants: [{database: reports, access: read}]
  initSQL:
    text: |
      CREATE TABLE customers (id bigint PRIMARY KEY, name text NOT NULL);
      CREATE INDEX ON customers USING gin (name gin_trgm_ops);
