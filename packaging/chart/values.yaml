# docs/operations/kubernetes.md shows how to use these values.

# Refuses values that the chart does not know, and otherwise only warns of.
strict: false

image:
  # Required: the repository to which you have copied the image.
  repository: ""
  # The default is the chart's version.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of voters. An upgrade adds or removes members.
members: 3
# Read replicas do not vote, and have a Service of their own.
readers: 0

# Replaces the release's name in all names. Do not change it later: that makes a new, empty cluster.
clusterName: ""
# Do not change it later, because it is part of the peer URLs.
clusterDomain: cluster.local

auth:
  # A Secret with root's password. It turns authentication on.
  rootPasswordSecret: ""
  rootPasswordKey: password

tls:
  # Secrets with tls.crt, tls.key and ca.crt. The port then demands a certificate that ca.crt has
  # signed. Turning TLS on or off for peers changes the peer URLs, and needs a restore.
  clientSecret: ""
  peerSecret: ""
  # With an issuerRef, such as {name: my-ca, kind: ClusterIssuer}, cert-manager writes the Secret.
  clientIssuer: {}
  peerIssuer: {}
  # More host names for the certificate from clientIssuer.
  extraHosts: []
  # false lets clients connect without a certificate.
  requireClientCertificate: true

# Kubernetes refuses a plain change of these values. The manual says how to grow a volume.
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

archive:
  # Such as s3://BUCKET/PREFIX?region=REGION
  url: ""

standby:
  # The URL of another cluster's archive. It needs members: 1.
  of: ""

restore:
  # A new id replaces the cluster's data, once. The old data stays on the volumes.
  id: ""
  # members, member:NAME, backups, archive, empty, a URL, or a path.
  from: ""
  # A time, or a revision of an archive. The default is the newest.
  to: ""
  # The default is a billion, so that watchers read again. 0 keeps revisions and history.
  bumpRevision: ""
  # A claim that all members can mount at once. It appears at /mnt/restore.
  claim: ""

# For the archive, a standby and restores.
s3:
  # A Secret whose keys become variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  credentialsSecret: ""
  # A Secret with ca.crt, if no public CA has signed the server's certificate.
  caSecret: ""

# For backups and the archive.
encryption:
  # Public keys of age.
  recipients: []
  # A Secret with secret keys of age under `identity`. Only a standby and restores mount it.
  identitySecret: ""

nacos:
  # Serves Nacos's clients on the ports 8848 and 9848.
  enabled: false

# The Services for clients.
service:
  type: ClusterIP
  annotations: {}
  # A subchart's Service is RELEASE-datum. true adds one with the bare name of the release, as
  # chart 0.2.0 had. auto adds it unless the parent is likely to use that name.
  releaseAlias: auto

# For the console. It also exposes the JSON API, which the console uses.
ingress:
  host: ""
  className: ""
  tlsSecret: ""
  annotations: {}
  # Set it if you have protected the cluster in another way than by auth.rootPasswordSecret.
  allowWithoutRootPassword: false

serviceMonitor:
  enabled: false
  # Those by which your Prometheus selects ServiceMonitors.
  labels: {}

networkPolicy:
  # Lets only this cluster's pods reach the peer port.
  enabled: false
  # Who may reach the ports for clients, and for metrics: a NetworkPolicy's `from`. Empty means all.
  clients: []
  metrics: []

# A hook that removes members before Kubernetes deletes their pods.
scaleDownJob:
  enabled: true
  podAnnotations: {}
  # The default is 100m of CPU and 128Mi, as requests and limits.
  resources: {}

# More flags of the server, such as --auto-compaction-retention=1h.
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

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
# Leaves out the three ids above, because OpenShift assigns them.
openShift: false

# An existing account, such as one with a web identity for S3.
serviceAccountName: ""
priorityClassName: ""
podLabels: {}
podAnnotations: {}
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
# The default prefers another node for each member.
affinity: {}
