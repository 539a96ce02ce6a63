{{/* What the pods of members and of the hook have in common. */}}
{{- define "datum.podSettings" -}}
automountServiceAccountToken: false
# A service with the name etcd would set ETCD_ variables, which the server reads.
enableServiceLinks: false
{{- $security := .Values.podSecurityContext | default dict }}
{{- if .Values.openShift }}
{{- $security = omit $security "runAsUser" "runAsGroup" "fsGroup" }}
{{- end }}
securityContext: {{- toYaml $security | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - {{ kindIs "string" . | ternary (dict "name" .) . | toJson }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes a dict with Values and cluster. */}}
{{- define "datum.containerSettings" -}}
image: {{ quote .cluster.image }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
command: [datum-server]
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* Takes the root context and the name of an app. */}}
{{- define "datum.podLabels" -}}
{{ merge (include "datum.labels" . | fromYaml) ((first .).Values.podLabels | default dict) | toYaml }}
{{- end }}
