{{/*
The server's flags, from a dict with Values, cluster and group. Kubernetes replaces $(POD_NAME), so
the image needs no shell.
*/}}
{{- define "datum.flags" -}}
{{- $client := .cluster.client.scheme }}
{{- $peerUrl := printf "%s://$(POD_NAME).%s:2380" .cluster.peer.scheme .group.domain -}}
- --name=$(POD_NAME)
- --data-dir=/var/lib/datum/data
- --listen-client-urls={{ $client }}://0.0.0.0:2379
- --advertise-client-urls={{ $client }}://$(POD_NAME).{{ .group.domain }}:2379
- --listen-peer-urls={{ .cluster.peer.scheme }}://0.0.0.0:2380
- --initial-advertise-peer-urls={{ $peerUrl }}
- --listen-metrics-urls=http://0.0.0.0:2381
{{- if .group.votes }}
- --initial-cluster={{ join "," .cluster.voters.members }}
{{- else }}
- --initial-cluster={{ join "," .cluster.voters.members }},$(POD_NAME)={{ $peerUrl }}
- --initial-cluster-state=existing
- --join-as-learner
- --learner-serves
{{- end }}
- --initial-cluster-token={{ .cluster.token }}
{{- if .cluster.client.secret }}
- --cert-file=/etc/datum/client/tls.crt
- --key-file=/etc/datum/client/tls.key
{{- if ne (toString .Values.tls.requireClientCertificate) "false" }}
- --trusted-ca-file=/etc/datum/client/ca.crt
- --client-cert-auth
{{- end }}
{{- end }}
{{- if .cluster.peer.secret }}
{{ include "datum.peerTlsFlags" . }}
- --peer-client-cert-auth
{{- end }}
{{- if (.Values.auth).rootPasswordSecret }}
- --root-password-file=/etc/datum/root/password
{{- end }}
{{- if (.Values.nacos).enabled }}
- --nacos-listen-urls={{ $client }}://0.0.0.0:8848
{{- end }}
{{- include "datum.backupFlags" . }}
{{- if and .group.votes .cluster.restoreId }}
{{ include "datum.restoreFlags" . }}
{{- end }}
{{- range .Values.extraArgs }}
- {{ quote . }}
{{- end }}
{{- end }}

{{- define "datum.peerTlsFlags" -}}
- --peer-cert-file=/etc/datum/peer/tls.crt
- --peer-key-file=/etc/datum/peer/tls.key
- --peer-trusted-ca-file=/etc/datum/peer/ca.crt
{{- end }}

{{- define "datum.backupFlags" -}}
{{- $backups := and .group.votes .Values.backup.enabled }}
{{- if $backups }}
- --backup-dir=/var/backups/datum
- --backup-interval={{ .Values.backup.interval }}
- --backup-keep={{ int .Values.backup.keep }}
{{- end }}
{{- with (.Values.archive).url }}
- {{ print "--archive-url=" . | quote }}
{{- end }}
{{- with (.Values.standby).of }}
- {{ print "--standby-of=" . | quote }}
{{- if ($.Values.encryption).identitySecret }}
- --standby-identity-file=/etc/datum/identity/identity
{{- end }}
{{- end }}
{{- if and (.Values.encryption).recipients (or $backups (.Values.archive).url (.Values.standby).of) }}
- --backup-recipients-file=/etc/datum/recipients/recipients
{{- end }}
{{- end }}

{{- define "datum.restoreFlags" -}}
- --restore-id={{ .cluster.restoreId }}
- {{ print "--restore-from=" .Values.restore.from | quote }}
{{- with include "datum.text" .Values.restore.to }}
- {{ print "--restore-to=" . | quote }}
{{- end }}
{{- with include "datum.text" .Values.restore.bumpRevision }}
- --restore-bump-revision={{ . }}
{{- end }}
{{- if (.Values.encryption).identitySecret }}
- --restore-identity-file=/etc/datum/identity/identity
{{- end }}
{{- end }}
