{{- define "datum.selector" -}}
app.kubernetes.io/name: datum
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "datum.labels" -}}
{{ include "datum.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* A member's host name is its pod's name in this domain. */}}
{{- define "datum.domain" -}}
{{ .Release.Name }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}
