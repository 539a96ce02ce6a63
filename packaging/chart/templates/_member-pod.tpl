{{/* The pod template of a StatefulSet, from a list of the chart's context and a group. */}}
{{- define "datum.memberPod" -}}
{{- $root := first . }}
{{- $cluster := include "datum.cluster" $root | fromYaml }}
{{- with last . }}
{{- $member := dict "Values" $root.Values "cluster" $cluster "group" . }}
{{- $inputs := include "datum.inputs" $member | fromYaml }}
{{- $selector := include "datum.selector" (list $root .app) }}
{{- $backups := and .votes $root.Values.backup.enabled -}}
metadata:
  labels: {{- include "datum.podLabels" (list $root .app) | nindent 4 }}
  {{- with $root.Values.podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- include "datum.podSettings" $root | nindent 2 }}
  {{- with $root.Values.serviceAccountName }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  {{- with $root.Values.topologySpreadConstraints }}
  topologySpreadConstraints: {{- toYaml . | nindent 4 }}
  {{- end }}
  affinity:
    {{- if $root.Values.affinity }}
    {{- toYaml $root.Values.affinity | nindent 4 }}
    {{- else }}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {{- $selector | nindent 16 }}
    {{- end }}
  containers:
    - name: datum
      {{- include "datum.containerSettings" $member | nindent 6 }}
      args: {{- include "datum.flags" $member | nindent 8 }}
      env: {{- include "datum.environment" $member | nindent 8 }}
      {{- with ($root.Values.s3).credentialsSecret }}
      envFrom:
        - secretRef: {name: {{ quote . }}}
      {{- end }}
      ports:
        {{- range $name, $port := $cluster.clientPorts }}
        - {name: {{ $name }}, containerPort: {{ $port }}}
        {{- end }}
        - {name: peer, containerPort: 2380}
        - {name: metrics, containerPort: 2381}
      # A restart does not help a member that waits for a quorum, so only readiness asks for one.
      startupProbe:
        httpGet: {path: /livez, port: metrics}
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 300
      livenessProbe:
        httpGet: {path: /livez, port: metrics}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        # A restore waits for all members, and Kubernetes restarts one only after a ready one.
        httpGet: {path: "/readyz?rollout=true", port: metrics}
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 3
      resources: {{- toYaml $root.Values.resources | nindent 8 }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/datum}
        {{- if $backups }}
        - {name: backups, mountPath: /var/backups/datum}
        {{- end }}
        {{- range $name, $input := $inputs }}
        - {name: {{ $name }}, mountPath: {{ $input.path }}, readOnly: true}
        {{- end }}
        {{- with $root.Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if or $inputs $root.Values.extraVolumes }}
  volumes:
    {{- range $name, $input := $inputs }}
    - name: {{ $name }}
      {{- omit $input "path" | toYaml | nindent 6 }}
    {{- end }}
    {{- with $root.Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Takes the same list. The live template has Kubernetes's defaults, so it cannot be compared. */}}
{{- define "datum.podHash" -}}
{{ include "datum.memberPod" . | fromYaml | toJson | sha256sum | trunc 16 }}
{{- end }}
