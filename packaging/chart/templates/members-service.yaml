{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- range $cluster.groups }}
---
apiVersion: v1
kind: Service
metadata: {{- include "datum.metadata" (list $ .app .headless) | nindent 2 }}
    {{- /* For the ServiceMonitor. Argo CD may overwrite the label `instance` of a Service. */}}
    datum/members-of: {{ quote .set }}
spec:
  clusterIP: None
  # The members must find each other before they can be ready.
  publishNotReadyAddresses: true
  selector: {{- include "datum.selector" (list $ .app) | nindent 4 }}
  ports:
    {{- range $name, $port := $cluster.clientPorts }}
    - {name: {{ $name }}, port: {{ $port }}, targetPort: {{ $name }}}
    {{- end }}
    - {name: peer, port: 2380, targetPort: peer}
    - {name: metrics, port: 2381, targetPort: metrics}
{{- end }}
