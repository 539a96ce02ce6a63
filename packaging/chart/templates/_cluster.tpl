{{/*
The names, and what else several templates derive from the values, as YAML. `groups` has the voters,
and the readers if there are any.

`helm upgrade --reuse-values` leaves out the defaults of a newer chart. So all templates must work
without the values that chart 0.2.0 lacks: (.Values.a).b is empty if there is no a.
*/}}
{{- define "datum.cluster" -}}
{{- $cluster := include "datum.names" . | fromYaml }}
{{- $_ := set $cluster.voters "count" (int .Values.members) }}
{{- $_ = set $cluster.voters "votes" true }}
{{- $_ = set $cluster.readers "count" (int .Values.readers) }}
{{- $_ = set $cluster "groups" (list $cluster.voters) }}
{{- if $cluster.readers.count }}
{{- $_ = set $cluster "groups" (list $cluster.voters $cluster.readers) }}
{{- end }}

{{- range $port := list "client" "peer" }}
{{- $secret := get $.Values.tls (print $port "Secret") }}
{{- $issuer := get $.Values.tls (print $port "Issuer") | default dict }}
{{- if $issuer.name }}
{{- $secret = $secret | default (printf "%s-%s-tls" $cluster.own $port) }}
{{- end }}
{{- $scheme := ternary "http" "https" (empty $secret) }}
{{- $_ = set $cluster $port (dict "secret" $secret "issuer" $issuer "scheme" $scheme) }}
{{- end }}

{{- $patterns := list }}
{{- range $group := list $cluster.voters $cluster.readers }}
{{- $pattern := printf "%s://*.%s:2380" $cluster.peer.scheme $group.domain }}
{{- $patterns = append $patterns $pattern }}
{{- $members := list }}
{{- range until $group.count }}
{{- $name := printf "%s-%d" $group.set . }}
{{- $members = append $members (printf "%s=%s" $name (replace "*" $name $pattern)) }}
{{- end }}
{{- $_ = set $group "members" $members }}
{{- end }}
{{- $_ = set $cluster "patterns" (join "," $patterns) }}
{{- $_ = set $cluster "token" (printf "%s.%s" $cluster.instance .Release.Namespace) }}
{{- $_ = set $cluster "release" .Release.Name }}
{{- $_ = set $cluster "restoreId" (include "datum.text" (.Values.restore).id) }}
{{- /* Other charts keep a host beside `enabled: false`, which must expose nothing. */}}
{{- $_ = set $cluster "hasIngress" (and (.Values.ingress).host (ne (toString (.Values.ingress).enabled) "false")) }}

{{- $ports := dict "client" 2379 }}
{{- if (.Values.nacos).enabled }}
{{- $ports = dict "client" 2379 "nacos" 8848 "nacos-grpc" 9848 }}
{{- end }}
{{- $_ = set $cluster "clientPorts" $ports }}

{{- $tag := toString (.Values.image.tag | default .Chart.AppVersion) }}
{{- $repository := required "set image.repository" .Values.image.repository }}
{{- $_ = set $cluster "image" (printf "%s:%s" $repository $tag) }}
{{- $_ = set $cluster "imageIsOld" (regexMatch `(^v?|-datum\.)0\.[12]\.` $tag) }}
{{- toYaml $cluster }}
{{- end }}

{{/*
The number of ready voters, if this upgrade lowers `members` and begins no restore. Otherwise it is
empty, as always under `helm template`.
*/}}
{{- define "datum.readyBeforeScaleDown" -}}
{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $cluster.voters.set }}
{{- if and (gt (int .spec.replicas) (int $.Values.members)) (not (include "datum.newRestoreId" (list $cluster .))) }}
{{- int (.status).readyReplicas }}
{{- end }}
{{- end }}
{{- end }}

{{/* restore.id, unless the pods have it already. It takes the cluster and the live StatefulSet. */}}
{{- define "datum.newRestoreId" -}}
{{- $id := (first .).restoreId }}
{{- if not (contains (print "--restore-id=" $id | quote) (toJson (last .).spec.template.spec.containers)) }}
{{- $id }}
{{- end }}
{{- end }}

{{/* A text or an integer. Helm would print a million from a file of values as 1e+06. */}}
{{- define "datum.text" -}}
{{- if kindIs "float64" . }}{{ int64 . }}{{ else if not (kindIs "invalid" .) }}{{ . }}{{ end }}
{{- end }}
