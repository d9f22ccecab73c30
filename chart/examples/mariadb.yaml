# Two MariaDB pods and an arbiter, on three nodes. Create the ReadWriteMany claim `backups` first.
apiVersion: mha4rdb.io/v1
kind: DatabaseCluster
metadata: {name: wiki}
spec:
  engine: mariadb
  image: mariadb:11.8  # this tag moves; in production, name an exact version
  replicas: 2
  antiAffinity: required
  storage: {size: 10Gi}
  resources: {requests: {cpu: 500m, memory: 1Gi}}
  application: {database: wiki, user: wiki}
  backup: {schedule: "0 3 * * *", keep: 7, claimName: backups}
