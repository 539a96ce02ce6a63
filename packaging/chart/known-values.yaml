# The names in values.schema.json. A schema cannot warn, and a template cannot read the schema.
"": [global, enabled, tags, exports, strict, image, members, readers, clusterName, clusterDomain,
  auth, tls, storage, backup, archive, standby, restore, s3, encryption, nacos, service, ingress,
  serviceMonitor, networkPolicy, scaleDownJob, extraArgs, extraEnv, extraVolumes, extraVolumeMounts,
  resources, podSecurityContext, openShift, serviceAccountName, priorityClassName, podLabels,
  podAnnotations, topologySpreadConstraints, nodeSelector, tolerations, affinity]
image: [repository, tag, pullPolicy, pullSecrets]
auth: [rootPasswordSecret, rootPasswordKey]
storage: [size, className]
archive: [url]
standby: [of]
restore: [id, from, to, bumpRevision, claim]
s3: [credentialsSecret, caSecret]
encryption: [recipients, identitySecret]
nacos: [enabled]
service: [type, annotations, releaseAlias]
ingress: [host, className, tlsSecret, annotations, allowWithoutRootPassword]
serviceMonitor: [enabled, labels]
networkPolicy: [enabled, clients, metrics]
scaleDownJob: [enabled, podAnnotations, resources]
