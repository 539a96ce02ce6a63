{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- with (.Values.encryption).recipients }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "datum.metadata" (list $ "datum" (print $cluster.own "-recipients")) | nindent 2 }}
data:
  recipients: {{ join "\n" . | quote }}
{{- end }}
