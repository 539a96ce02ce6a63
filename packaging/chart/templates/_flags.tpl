{{/* The server's flags. Kubernetes replaces $(POD_NAME), so the image needs no shell. */}}
{{- define "datum.flags" -}}
{{- $client := ternary "http" "https" (empty .Values.tls.clientSecret) }}
{{- $peer := ternary "http" "https" (empty .Values.tls.peerSecret) }}
{{- $domain := include "datum.domain" . }}
{{- $members := list }}
{{- range until (int .Values.members) }}
{{- $name := printf "%s-%d" $.Release.Name . }}
{{- $members = append $members (printf "%s=%s://%s.%s:2380" $name $peer $name $domain) }}
{{- end -}}
- --name=$(POD_NAME)
- --data-dir=/var/lib/datum/data
- --listen-client-urls={{ $client }}://0.0.0.0:2379
- --advertise-client-urls={{ $client }}://$(POD_NAME).{{ $domain }}:2379
- --listen-peer-urls={{ $peer }}://0.0.0.0:2380
- --initial-advertise-peer-urls={{ $peer }}://$(POD_NAME).{{ $domain }}:2380
- --listen-metrics-urls=http://0.0.0.0:2381
- --initial-cluster={{ join "," $members }}
- --initial-cluster-token={{ .Release.Name }}.{{ .Release.Namespace }}
{{- if .Values.tls.clientSecret }}
- --cert-file=/etc/datum/client/tls.crt
- --key-file=/etc/datum/client/tls.key
- --trusted-ca-file=/etc/datum/client/ca.crt
- --client-cert-auth
{{- end }}
{{- if .Values.tls.peerSecret }}
- --peer-cert-file=/etc/datum/peer/tls.crt
- --peer-key-file=/etc/datum/peer/tls.key
- --peer-trusted-ca-file=/etc/datum/peer/ca.crt
- --peer-client-cert-auth
{{- end }}
{{- if .Values.backup.enabled }}
- --backup-dir=/var/backups/datum
- --backup-interval={{ .Values.backup.interval }}
- --backup-keep={{ int .Values.backup.keep }}
{{- end }}
{{- range .Values.extraArgs }}
- {{ quote . }}
{{- end }}
{{- end }}
