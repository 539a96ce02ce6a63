{{/*
Says why the rollout of this upgrade would lose the quorum, or is empty. It takes the chart's context
and the live StatefulSet of the voters.

With `Parallel`, Kubernetes replaces the pods from the highest down, and waits only for those that it
has passed. So the worst moment is the restart of the highest ready pod: all pods above it are ready
by then, and those below are as they are now.
*/}}
{{- define "datum.rolloutFault" -}}
{{- $root := first . }}
{{- $live := last . }}
{{- $cluster := include "datum.cluster" $root | fromYaml }}
{{- $voters := $cluster.voters }}
{{- $members := int $voters.count }}
{{- $changes := ne (dig "metadata" "annotations" "datum/pod-hash" "" $live) (include "datum.podHash" (list $root $voters)) }}
{{- $paused := eq (dig "spec" "updateStrategy" "type" "" $live) "OnDelete" }}
{{- /* The upgrade of a healthy cluster needs no right to read pods. */}}
{{- $degraded := lt (int ($live.status).readyReplicas) (int $live.spec.replicas) }}
{{- if and $changes $degraded (not $paused) (not (include "datum.newRestoreId" (list $cluster $live))) }}

{{- $staying := int (min $members $live.spec.replicas) }}
{{- $down := list }}
{{- $downBelow := list }}
{{- $highestReady := -1 }}
{{- range $ordinal := until $staying }}
{{- $name := printf "%s-%d" $voters.set $ordinal }}
{{- $pod := lookup "v1" "Pod" $root.Release.Namespace $name }}
{{- $ready := false }}
{{- range ($pod.status).conditions }}
{{- $ready = or $ready (and (eq .type "Ready") (eq .status "True")) }}
{{- end }}
{{- if and $ready (not ($pod.metadata).deletionTimestamp) }}
{{- $highestReady = $ordinal }}
{{- $downBelow = $down }}
{{- else }}
{{- $down = append $down $name }}
{{- end }}
{{- end }}

{{- $hasQuorum := lt (mul 2 (len $down)) $staying }}
{{- $losesQuorum := and $downBelow (ge (mul 2 (add1 (len $downBelow))) $members) }}
{{- $restarts := ge $highestReady (int (dig "spec" "updateStrategy" "rollingUpdate" "partition" 0 $live)) }}
{{- if and $hasQuorum $losesQuorum $restarts }}
{{- $kubectl := print "kubectl -n " $root.Release.Namespace -}}
{{ join " and " $downBelow }} {{ eq (len $downBelow) 1 | ternary "is" "are" }} not ready, so the restart of {{ $voters.set }}-{{ $highestReady }} would lose the quorum.
Upgrade when all pods are ready. If this upgrade is the repair, apply it to the pods that are down first:
  {{ $kubectl }} patch statefulset {{ $voters.set }} -p '{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}'
  helm upgrade ...  # the same command again
  {{ $kubectl }} delete pod --wait=false {{ join " " $down }}
  {{ $kubectl }} wait statefulset {{ $voters.set }} --for='jsonpath={.status.readyReplicas}={{ $members }}' --timeout=10m &&
    {{ include "datum.resumeRollout" (list $root $voters.set) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The command that ends `OnDelete`. It takes the chart's context and a StatefulSet's name. */}}
{{- define "datum.resumeRollout" -}}
kubectl -n {{ (first .).Release.Namespace }} patch statefulset {{ last . }} -p '{"spec":{"updateStrategy":null}}'
{{- end }}
