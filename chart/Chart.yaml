apiVersion: v2
name: mha4rdb
description: An operator for MySQL, MariaDB and PostgreSQL whose failover does not depend on Kubernetes
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.30.0-0"
