{{- $secrets := dict "client" .Values.tls.clientSecret "peer" .Values.tls.peerSecret -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "datum.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-members
  replicas: {{ int .Values.members }}
  # No member is ready before a quorum runs, so the pods must start together.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "datum.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "datum.labels" . | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      # A service with the name etcd would set ETCD_ variables, which the server reads.
      enableServiceLinks: false
      imagePullSecrets: {{- toYaml .Values.image.pullSecrets | nindent 8 }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      nodeSelector: {{- toYaml .Values.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml .Values.tolerations | nindent 8 }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "datum.selector" . | nindent 20 }}
        {{- end }}
      containers:
        - name: datum
          {{- $repository := required "set image.repository" .Values.image.repository }}
          image: "{{ $repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [datum-server]
          args: {{- include "datum.flags" . | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
          ports:
            - {name: client, containerPort: 2379}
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
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /var/lib/datum}
            {{- if .Values.backup.enabled }}
            - {name: backups, mountPath: /var/backups/datum}
            {{- end }}
            {{- range $port, $secret := $secrets }}
            {{- if $secret }}
            - {name: {{ $port }}-tls, mountPath: /etc/datum/{{ $port }}, readOnly: true}
            {{- end }}
            {{- end }}
      volumes:
        {{- range $port, $secret := $secrets }}
        {{- if $secret }}
        - name: {{ $port }}-tls
          secret:
            secretName: {{ quote $secret }}
        {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "datum.claim" .Values.storage | nindent 8 }}
    {{- if .Values.backup.enabled }}
    - metadata:
        name: backups
      spec: {{- include "datum.claim" .Values.backup | nindent 8 }}
    {{- end }}
