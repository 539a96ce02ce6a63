{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- range $group := $cluster.groups }}
{{- range $index, $service := .services }}
{{- /* The alias must not get a second load balancer. */}}
{{- $settings := eq $index 0 | ternary $.Values.service dict | default dict }}
---
{{- if and $group.votes (eq $index 0) }}
{{- /* `helm template` prints no notes. */}}
{{- range (include "datum.unknown" $ | fromYaml).warnings }}
# WARNING: {{ . }}
{{- end }}
{{- if and (contains "/charts/" $.Template.BasePath) (not (or $.Values.clusterName (rest $group.services) (kindIs "bool" $settings.releaseAlias))) }}
# WARNING: chart 0.2.0 named this Service {{ $.Release.Name }}. If clients use that name, set service.releaseAlias=true.
{{- end }}
{{- end }}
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
