{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- range $cluster.groups }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "datum.metadata" (list $ .app (last .services)) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "datum.selector" (list $ .app) | nindent 6 }}
{{- end }}
