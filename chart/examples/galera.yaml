# Three MariaDB pods that replicate by Galera, on three nodes. Create the ReadWriteMany claim `backups` first.
apiVersion: mha4rdb.io/v1
kind: DatabaseCluster
metadata: {name: forum}
spec:
  engine: galera
  image: mariadb:11.8  # this tag moves; in production, name an exact version
  replicas: 3
  antiAffinity: required
  storage: {size: 10Gi}
  resources: {requests: {cpu: 500m, memory: 2Gi}}
  settings: {wsrep_provider_options: gcache.size=1G}
  backup: {schedule: "0 3 * * *", keep: 7, claimName: backups}
