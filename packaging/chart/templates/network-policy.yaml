{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- if (.Values.networkPolicy).enabled }}
{{- range $cluster.groups }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "datum.metadata" (list $ .app (first .services)) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "datum.selector" (list $ .app) | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        {{- range list $cluster.voters.app $cluster.readers.app "datum-scale-down" }}
        - podSelector:
            matchLabels: {{- include "datum.selector" (list $ .) | nindent 14 }}
        {{- end }}
    - ports:
        {{- range $cluster.clientPorts }}
        - port: {{ . }}
        {{- end }}
      {{- with $.Values.networkPolicy.clients }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports:
        - port: 2381
      {{- with $.Values.networkPolicy.metrics }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
