{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- $off := eq (toString (.Values.scaleDownJob).enabled) "false" }}
{{- if not (or $off $cluster.imageIsOld (.Values.standby).of) }}
{{- /* An upgrade leaves the hook out if Helm can see that no pod goes. */}}
{{- $mayShrink := false }}
{{- range list $cluster.voters $cluster.readers }}
{{- $live := lookup "apps/v1" "StatefulSet" $.Release.Namespace .set }}
{{- if or (and .votes (not $live)) (gt (int ($live.spec).replicas) (int .count)) }}
{{- $mayShrink = true }}
{{- end }}
{{- end }}
{{- $hooks := dict (ternary "pre-upgrade,pre-rollback" "pre-rollback" $mayShrink) false }}
{{- /* Ready voters must answer. A rollback to this revision comes later, when all may be down. */}}
{{- if include "datum.readyBeforeScaleDown" . | int }}
{{- $hooks = dict "pre-upgrade" true "pre-rollback" false }}
{{- end }}
{{- range $events, $needsAnswer := $hooks }}
{{- /* `kubectl apply` cannot change a Job's pod, so another pod gets another name. */}}
{{- $pod := include "datum.scaleDownPod" (list $ $needsAnswer) }}
{{- $name := include "datum.fit" (list $cluster.own (print "-scale-down-" (sha256sum $pod | trunc 6)) 63) }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "datum.metadata" (list $ "datum-scale-down" $name) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # A late attempt could remove the members of a later upgrade.
  backoffLimit: 0
  activeDeadlineSeconds: 240
  ttlSecondsAfterFinished: 600
  template: {{- $pod | nindent 4 }}
{{- end }}
{{- end }}
