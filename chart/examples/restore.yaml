# A new cluster with the data that `orders` had at a given time. The backup's key comes from the Secret orders-mha4rdb.
apiVersion: mha4rdb.io/v1
kind: DatabaseCluster
metadata: {name: orders-restored}
spec:
  engine: postgresql
  image: postgres:17  # this tag moves; in production, name an exact version
  storage: {size: 20Gi}
  resources: {requests: {cpu: 500m, memory: 2Gi}}
  restore:
    cluster: orders
    to: "2026-12-26T14:15:00Z"
    bucket: {name: backups, endpoint: "https://s3.example.com", secretName: s3}
