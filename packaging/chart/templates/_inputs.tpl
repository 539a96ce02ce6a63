{{/* The volumes that a member only reads, by name, from a dict with Values, cluster and group. */}}
{{- define "datum.inputs" -}}
{{- range $port := list "client" "peer" }}
{{- with (get $.cluster $port).secret }}
{{ $port }}-tls:
  path: /etc/datum/{{ $port }}
  secret: {secretName: {{ quote . }}}
{{- end }}
{{- end }}
{{- with (.Values.auth).rootPasswordSecret }}
root-password:
  path: /etc/datum/root
  secret:
    secretName: {{ quote . }}
    items: [{key: {{ $.Values.auth.rootPasswordKey | default "password" | quote }}, path: password}]
{{- end }}
{{- with (.Values.s3).caSecret }}
s3-ca:
  path: /etc/datum/s3
  secret: {secretName: {{ quote . }}, items: [{key: ca.crt, path: ca.crt}]}
{{- end }}
{{- if (.Values.encryption).recipients }}
recipients:
  path: /etc/datum/recipients
  configMap: {name: {{ .cluster.own }}-recipients}
{{- end }}
{{- $restores := and .group.votes .cluster.restoreId }}
{{- if and (.Values.encryption).identitySecret (or $restores (.Values.standby).of) }}
identity:
  path: /etc/datum/identity
  secret:
    secretName: {{ quote .Values.encryption.identitySecret }}
    items: [{key: identity, path: identity}]
{{- end }}
{{- if and $restores (.Values.restore).claim }}
restore:
  path: /mnt/restore
  persistentVolumeClaim: {claimName: {{ quote .Values.restore.claim }}, readOnly: true}
{{- end }}
{{- end }}
