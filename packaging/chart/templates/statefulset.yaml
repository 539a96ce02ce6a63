{{- $cluster := include "datum.cluster" . | fromYaml }}
{{- range $cluster.groups }}
{{- $member := dict "Values" $.Values "cluster" $cluster "group" . }}
{{- $inputs := include "datum.inputs" $member | fromYaml }}
{{- $selector := include "datum.selector" (list $ .app) }}
{{- $backups := and .votes $.Values.backup.enabled }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "datum.metadata" (list $ .app .set) | nindent 2 }}
spec:
  serviceName: {{ .headless }}
  replicas: {{ .count }}
  # No member is ready before a quorum runs, so the pods must start together.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- include "datum.podLabels" (list $ .app) | nindent 8 }}
      {{- with $.Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "datum.podSettings" $ | nindent 6 }}
      {{- with $.Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with $.Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- if $.Values.affinity }}
        {{- toYaml $.Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- $selector | nindent 20 }}
        {{- end }}
      containers:
        - name: datum
          {{- include "datum.containerSettings" $member | nindent 10 }}
          args: {{- include "datum.flags" $member | nindent 12 }}
          env: {{- include "datum.environment" $member | nindent 12 }}
          {{- with ($.Values.s3).credentialsSecret }}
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
          resources: {{- toYaml $.Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/datum}
            {{- if $backups }}
            - {name: backups, mountPath: /var/backups/datum}
            {{- end }}
            {{- range $name, $input := $inputs }}
            - {name: {{ $name }}, mountPath: {{ $input.path }}, readOnly: true}
            {{- end }}
            {{- with $.Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- if or $inputs $.Values.extraVolumes }}
      volumes:
        {{- range $name, $input := $inputs }}
        - name: {{ $name }}
          {{- omit $input "path" | toYaml | nindent 10 }}
        {{- end }}
        {{- with $.Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "datum.claim" $.Values.storage | nindent 8 }}
    {{- if $backups }}
    - metadata:
        name: backups
      spec: {{- include "datum.claim" $.Values.backup | nindent 8 }}
    {{- end }}
{{- end }}
