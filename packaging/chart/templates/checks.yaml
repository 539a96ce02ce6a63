{{- /* Refuses values that would be ignored or do harm. It renders nothing. */}}
{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- $faults := (include "datum.unknown" . | fromYaml).faults }}

{{- $restore := .Values.restore | default dict }}
{{- if ne (empty $cluster.restoreId) (empty $restore.from) }}
{{- $faults = append $faults "Set both restore.id and restore.from, or neither." }}
{{- end }}
{{- if and (eq (toString $restore.from) "backups") (not .Values.backup.enabled) }}
{{- $faults = append $faults "restore.from=backups needs backup.enabled." }}
{{- end }}
{{- if and (eq (toString $restore.from) "archive") (not (.Values.archive).url) }}
{{- $faults = append $faults "restore.from=archive needs archive.url." }}
{{- end }}
{{- $from := toString $restore.from }}
{{- $to := include "datum.text" $restore.to }}
{{- $hasMoments := and (regexMatch "^(backups|archive)$|://" $from) (not (regexMatch "^[^?]*[.](db|age)([?]|$)" $from)) }}
{{- if and $restore.from $to (not $hasMoments) }}
{{- $faults = append $faults "restore.to is only for backups and archives. Set it to \"\"." }}
{{- end }}
{{- if and $restore.from (not (regexMatch "^(members|backups|archive|empty)$|[./:]" $from)) }}
{{- $faults = append $faults "restore.from must be members, member:NAME, backups, archive, empty, a URL or a path." }}
{{- end }}
{{- if hasPrefix "member:" $from }}
{{- $number := trimPrefix (printf "member:%s-" $cluster.voters.set) $from }}
{{- if not (has $number (int .Values.members | until | toStrings)) }}
{{- $faults = append $faults "restore.from names no pod of the voters." }}
{{- end }}
{{- end }}
{{- if and (.Values.standby).of (or (ne (int .Values.members) 1) .Values.readers $restore.from) }}
{{- $faults = append $faults "standby.of needs members=1, no readers and no restore. Remove it after the promotion." }}
{{- end }}
{{- if and $cluster.hasIngress (not (or (.Values.auth).rootPasswordSecret (.Values.ingress).allowWithoutRootPassword)) }}
{{- $faults = append $faults "ingress.host would let everybody edit. Set auth.rootPasswordSecret or ingress.allowWithoutRootPassword." }}
{{- end }}
{{- range $port := list "client" "peer" }}
{{- $issuer := (get $cluster $port).issuer }}
{{- if and (or $issuer.kind $issuer.group) (not $issuer.name) }}
{{- $faults = append $faults (printf "tls.%sIssuer needs a name." $port) }}
{{- end }}
{{- end }}
{{- if and $cluster.imageIsOld (or .Values.readers $restore.from (.Values.auth).rootPasswordSecret (.Values.archive).url (.Values.standby).of) }}
{{- $faults = append $faults "readers, restore, auth, archive and standby need an image.tag from 0.3.0 on." }}
{{- end }}

{{- /* `helm template` cannot make the checks below. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $cluster.voters.set }}
{{- $containers := toJson .spec.template.spec.containers }}
{{- $peerUrl := printf "%s://$(POD_NAME).%s:2380" $cluster.peer.scheme $cluster.voters.domain }}
{{- $restores := include "datum.newRestoreId" (list $cluster .) }}
{{- if not (or $restores (contains $peerUrl $containers)) }}
{{- $faults = append $faults "TLS for peers and clusterDomain change the peer URLs. Also set a new restore.id, and restore.from=members." }}
{{- end }}
{{- if and $restores $to (contains (print "--restore-to=" $to | quote) $containers) }}
{{- $faults = append $faults "restore.to is left from the last restore, and would drop all later writes. Set it to \"\". For that moment again, first upgrade with an empty restore.id and restore.from." }}
{{- end }}
{{- $resizes := not (has (int .spec.replicas) (list 0 (int $.Values.members))) }}
{{- if and $resizes (not $restores) (or $cluster.imageIsOld (not (contains "ETCD_AUTO_MEMBERS" $containers))) }}
{{- $faults = append $faults "Upgrade the chart and the image first, and change members afterwards." }}
{{- end }}
{{- /* A pod is not ready if its member was removed by hand, or has never joined. */}}
{{- $ready := include "datum.readyBeforeScaleDown" $ | int }}
{{- if and (eq (toString ($.Values.scaleDownJob).enabled) "false") (le (mul 2 $.Values.members) $ready) }}
{{- $faults = append $faults (printf "Going from %d members to %d would lose the quorum. Set scaleDownJob.enabled=true." $ready (int $.Values.members)) }}
{{- end }}
{{- with include "datum.rolloutFault" (list $ .) }}
{{- $faults = append $faults . }}
{{- end }}
{{- else }}
{{- if and .Release.IsUpgrade (not (contains "/charts/" .Template.BasePath)) }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $ours := eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) $.Release.Name }}
{{- if and $ours (ne .metadata.name $cluster.readers.set) }}
{{- $faults = append $faults (printf "Another clusterName would replace %s by an empty cluster." .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- if $faults }}
{{- fail (print "\n" (join "\n" $faults)) }}
{{- end }}
