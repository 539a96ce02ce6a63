{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- range $cluster.groups }}
{{- $selector := include "datum.selector" (list $ .app) }}
{{- $backups := and .votes $.Values.backup.enabled }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "datum.metadata" (list $ .app .set) | nindent 2 }}
  {{- if .votes }}
  annotations:
    datum/pod-hash: {{ include "datum.podHash" (list $ .) | quote }}
  {{- end }}
spec:
  serviceName: {{ .headless }}
  replicas: {{ .count }}
  # No member is ready before a quorum runs, so the pods must start together.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template: {{- include "datum.memberPod" (list $ .) | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "datum.claim" $.Values.storage | nindent 8 }}
    {{- if $backups }}
    - metadata:
        name: backups
      spec: {{- include "datum.claim" $.Values.backup | nindent 8 }}
    {{- end }}
{{- end }}
