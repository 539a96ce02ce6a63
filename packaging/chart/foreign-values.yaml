# Values of other etcd charts, and what to use instead.
replicaCount: members
replicas: members
fullnameOverride: clusterName, but only for a new release
nameOverride: clusterName, but only for a new release
persistence: storage.size and storage.className
persistentVolume: storage.size and storage.className
storage.class: storage.className
storage.storageClass: storage.className
storage.requestedSize: storage.size
image.registry: image.repository, with the host in it
imagePullSecrets: image.pullSecrets
auth.rbac: auth.rootPasswordSecret
auth.rootPassword: auth.rootPasswordSecret
auth.client: tls.clientSecret or tls.clientIssuer
auth.peer: tls.peerSecret or tls.peerIssuer
auth.token: extraArgs with --auth-token
disasterRecovery: backup or archive.url
startFromSnapshot: restore.id and restore.from
metrics: serviceMonitor.enabled
ingress.enabled: ingress.host
ingress.hostname: ingress.host
serviceAccount: serviceAccountName
extraEnvVars: extraEnv
resourcesPreset: resources
preUpgradeJob: scaleDownJob
removeMemberOnContainerTermination: scaleDownJob
autoCompactionMode: extraArgs with --auto-compaction-mode
autoCompactionRetention: extraArgs with --auto-compaction-retention
logLevel: extraArgs with --log-level
