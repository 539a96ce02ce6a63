{{/*
The hook's pod, from a list of the chart's context and whether a member must answer. Argo CD also
runs it before the first sync, so it needs no other object.
*/}}
{{- define "datum.scaleDownPod" -}}
{{- $needsAnswer := last . }}
{{- with first . }}
{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- $job := .Values.scaleDownJob | default dict }}
{{- /* A mesh's ordinary sidecar never ends. Without any, the pod may not reach the members. */}}
{{- $meshes := dict "sidecar.istio.io/nativeSidecar" "true" "config.alpha.linkerd.io/proxy-enable-native-sidecar" "true" }}
{{- /* A quota may demand each request and limit. */}}
{{- $small := dict "cpu" "100m" "memory" "128Mi" -}}
metadata:
  labels: {{- include "datum.podLabels" (list . "datum-scale-down") | nindent 4 }}
  annotations: {{- mergeOverwrite $meshes ($job.podAnnotations | default dict) | toYaml | nindent 4 }}
spec:
  {{- include "datum.podSettings" . | nindent 2 }}
  restartPolicy: Never
  {{- with (.Values.affinity | default dict).nodeAffinity }}
  affinity:
    nodeAffinity: {{- toYaml . | nindent 6 }}
  {{- end }}
  containers:
    - name: scale-down
      {{- include "datum.containerSettings" (dict "Values" .Values "cluster" $cluster) | nindent 6 }}
      resources: {{ $job.resources | default (dict "requests" $small "limits" $small) | toJson }}
      args:
        - --remove-unlisted-members
        - --initial-cluster={{ concat $cluster.voters.members $cluster.readers.members | join "," }}
        - --initial-cluster-token={{ $cluster.token }}
        - --auto-members={{ $cluster.patterns }}
        {{- if $needsAnswer }}
        - --initial-cluster-state=existing
        {{- end }}
        {{- range .Values.extraArgs }}
        {{- if hasPrefix "--initial-cluster-token=" . }}
        - {{ quote . }}
        {{- end }}
        {{- end }}
        {{- if $cluster.peer.secret }}
        {{- include "datum.peerTlsFlags" . | nindent 8 }}
        {{- end }}
      {{- with $cluster.restoreId }}
      env:
        - {name: ETCD_RESTORE_ID, value: {{ quote . }}}
      {{- end }}
  {{- with $cluster.peer.secret }}
      volumeMounts:
        - {name: peer-tls, mountPath: /etc/datum/peer, readOnly: true}
  volumes:
    - name: peer-tls
      secret: {secretName: {{ quote . }}, optional: true}
  {{- end }}
{{- end }}
{{- end }}
