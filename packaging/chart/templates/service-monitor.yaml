{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- if (.Values.serviceMonitor).enabled }}
{{- range $cluster.groups }}
{{- $metadata := include "datum.metadata" (list $ .app (first .services)) | fromYaml }}
{{- $_ := mergeOverwrite $metadata.labels ($.Values.serviceMonitor.labels | default dict) }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- toYaml $metadata | nindent 2 }}
spec:
  selector:
    matchLabels:
      datum/members-of: {{ quote .set }}
  endpoints:
    - port: metrics
      # Datum's alerts expect these labels.
      relabelings:
        - {action: replace, targetLabel: job, replacement: datum{{ if ($.Values.standby).of }}-standby{{ end }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
        {{- if not .votes }}
        - {action: replace, targetLabel: member_role, replacement: reader}
        {{- end }}
{{- end }}
{{- end }}
