{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- $ingress := .Values.ingress | default dict }}
{{- if $cluster.hasIngress }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{- include "datum.metadata" (list . "datum" $cluster.own) | nindent 2 }}
  {{- with $ingress.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with $ingress.tlsSecret }}
  tls:
    - hosts: [{{ quote $ingress.host }}]
      secretName: {{ quote . }}
  {{- end }}
  rules:
    - host: {{ quote $ingress.host }}
      http:
        # Not /, because the port also serves metrics, which need no password.
        paths:
          {{- range list "/console" "/v3" "/datum/v1" }}
          - path: {{ . }}
            pathType: Prefix
            backend:
              service: {name: {{ quote $cluster.own }}, port: {name: client}}
          {{- end }}
{{- end }}
