image:
  # Required: the repository to which you have copied the image.
  repository: ""
  # The default is the chart's version.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of members of a new cluster. A later change does not change the membership.
members: 3
clusterDomain: cluster.local

# Names of secrets with tls.crt, tls.key and ca.crt. With a secret, the port demands a certificate
# that ca.crt has signed. Choose peerSecret before the first start, because it changes the peer URLs.
tls:
  clientSecret: ""
  peerSecret: ""

storage:
  size: 8Gi
  # Empty means the default class.
  className: ""

# Each member gets a second volume for backups. Kubernetes cannot add or remove it later.
backup:
  enabled: true
  interval: 1h
  keep: 24
  # Needs room for keep + 1 backups. This is enough for a store of about 500 MiB.
  size: 16Gi
  className: ""

# More flags of the server, such as --auto-compaction-retention=1h.
extraArgs: []

# The server sizes its caches by the memory limit.
resources:
  requests:
    cpu: 250m
    memory: 1Gi
  limits:
    memory: 1Gi

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

podAnnotations: {}
nodeSelector: {}
tolerations: []
# The default prefers another node for each member.
affinity: {}
