{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- range $port := list "client" "peer" }}
{{- $tls := get $cluster $port }}
{{- if $tls.issuer.name }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "datum.metadata" (list $ "datum" (print $cluster.own "-" $port)) | nindent 2 }}
spec:
  secretName: {{ quote $tls.secret }}
  issuerRef: {{ toJson $tls.issuer }}
  # There is no common name, because that would name a user.
  subject:
    organizations: [datum]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  usages: [digital signature, server auth, client auth]
  # These cover all future pods, so that scaling does not wait for a new certificate.
  dnsNames:
    {{- range list $cluster.voters $cluster.readers }}
    - "*.{{ .domain }}"
    {{- if eq $port "client" }}
    {{- range .services }}
    - {{ quote . }}
    - "{{ . }}.{{ $.Release.Namespace }}"
    - {{ . }}.{{ $.Release.Namespace }}.svc
    - {{ . }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
    {{- end }}
    {{- end }}
    {{- end }}
    {{- if eq $port "client" }}
    - localhost
    {{- range $.Values.tls.extraHosts }}
    - {{ quote . }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
