apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "datum.labels" . | nindent 4 }}
spec:
  selector: {{- include "datum.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
