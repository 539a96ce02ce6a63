{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- range $group := $cluster.groups }}
{{- range $index, $service := .services }}
{{- /* The alias must not get a second load balancer. */}}
{{- $settings := eq $index 0 | ternary $.Values.service dict | default dict }}
---
apiVersion: v1
kind: Service
metadata: {{- include "datum.metadata" (list $ $group.app $service) | nindent 2 }}
  {{- with $settings.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $settings.type | default "ClusterIP" }}
  selector: {{- include "datum.selector" (list $ $group.app) | nindent 4 }}
  ports:
    {{- range $name, $port := $cluster.clientPorts }}
    - {name: {{ $name }}, port: {{ $port }}, targetPort: {{ $name }}}
    {{- end }}
{{- end }}
{{- end }}
