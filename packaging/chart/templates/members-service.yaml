apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-members
  labels: {{- include "datum.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # The members must find each other before they can be ready.
  publishNotReadyAddresses: true
  selector: {{- include "datum.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
    - {name: metrics, port: 2381, targetPort: metrics}
