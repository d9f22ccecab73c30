# Three MySQL pods. Applications connect to shop-primary with the account in the Secret shop-app.
apiVersion: mha4rdb.io/v1
kind: MysqlCluster
metadata: {name: shop}
spec:
  image: mysql:8.4  # this tag moves; in production, name an exact version
  replicas: 3
  storage: {size: 10Gi}
  resources:
    requests: {cpu: 500m, memory: 2Gi}
    limits: {memory: 2Gi}
  settings: {innodb_buffer_pool_size: 1G, max_connections: 500}
