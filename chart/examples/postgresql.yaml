# Three PostgreSQL pods for clients in the namespace `web`, backed up to a bucket. Create its Secret first:
#   kubectl create secret generic s3 --from-env-file=s3.env     (with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY)
apiVersion: mha4rdb.io/v1
kind: DatabaseCluster
metadata: {name: orders}
spec:
  engine: postgresql
  image: postgres:17  # this tag moves; in production, name an exact version
  storage: {size: 20Gi}
  resources: {requests: {cpu: 500m, memory: 2Gi}}
  settings: {shared_buffers: 512MB}
  networkPolicy:
    clients:
      - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: web}}
  backup:
    bucket: {name: backups, endpoint: "https://s3.example.com", secretName: s3}
