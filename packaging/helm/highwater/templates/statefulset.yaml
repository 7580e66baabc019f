{{- include "highwater.validate" . -}}
{{- $name := include "highwater.name" . -}}
# Voters and broker-only pods share one StatefulSet, so that an update stops only one at a time.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "highwater.labels" . | nindent 4 }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # No voter becomes ready until the others have started.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    # A pod that is deleted during an update returns with the new template. This is how a broken
    # pod is repaired while the update waits for it.
    rollingUpdate: {partition: 0}
  selector:
    matchLabels:
      {{- include "highwater.selectorLabels" . | nindent 6 }}
      {{- include "highwater.immutableLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "highwater.selectorLabels" . | nindent 8 }}
        {{- include "highwater.immutableLabels" . | nindent 8 }}
      annotations:
        # The files of the volume "config". Unlike a ConfigMap, they do not change in a pod that an
        # update has not replaced yet.
        highwater/start.sh: |
          {{- .Files.Get "files/start.sh" | trim | nindent 10 }}
        highwater/pre-stop.sh: |
          {{- .Files.Get "files/pre-stop.sh" | trim | nindent 10 }}
        highwater/server.properties: |
          {{- include "highwater.serverProperties" . | nindent 10 }}
        highwater/client.properties: |
          {{- include "highwater.clientProperties" . | nindent 10 }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      automountServiceAccountToken: false
      # A Service named "kafka" would add variables such as KAFKA_PORT, which are read as settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add .Values.stopWaitSeconds .Values.shutdownSeconds }}
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "highwater.selectorLabels" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "highwater.selectorLabels" . | nindent 20 }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: {{ .Values.rack.label | quote }}
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" .Values.rack.enabled }}
          labelSelector:
            matchLabels:
              {{- include "highwater.selectorLabels" . | nindent 14 }}
      containers:
        - name: highwater
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/bin/sh, /etc/highwater/config/start.sh]
          {{- with int .Values.stopWaitSeconds }}
          lifecycle:
            preStop:
              exec:
                command: [/bin/sh, /etc/highwater/config/pre-stop.sh, {{ quote . }}]
          {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          # CLUSTER_ID is deliberately not set. The voters choose the ID together, and a pod with
          # an empty volume learns it from them.
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_DOMAIN
              value: {{ include "highwater.podDomain" . | quote }}
            - name: VOTER_COUNT
              value: {{ int .Values.voters | quote }}
            - name: KAFKA_CONTROLLER_QUORUM_VOTERS
              value: {{ include "highwater.voters" . | quote }}
            # Defaults for the commands that are run with "kubectl exec".
            - name: HIGHWATER_BOOTSTRAP_SERVER
              value: $(POD_NAME).$(POD_DOMAIN):9091
            - name: HIGHWATER_COMMAND_CONFIG
              value: /etc/highwater/config/client.properties
            {{- if .Values.rack.enabled }}
            - name: RACK_LABEL
              value: {{ .Values.rack.label | quote }}
            - name: KAFKA_BROKER_RACK
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['{{ .Values.rack.label }}']
            {{- end }}
            {{- if .Values.external.enabled }}
            - name: EXTERNAL_HOST
              {{- if .Values.external.host }}
              value: {{ .Values.external.host | quote }}
              {{- else }}
              valueFrom:
                fieldRef: {fieldPath: status.hostIP}
              {{- end }}
            {{- if eq .Values.external.type "NodePort" }}
            - name: FIRST_NODE_PORT
              value: {{ int .Values.external.firstNodePort | quote }}
            {{- end }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: internal, containerPort: 9091}
            - {name: clients, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            {{- if .Values.external.enabled }}
            - {name: external, containerPort: 9094}
            {{- end }}
            - {name: metrics, containerPort: 9404}
          # /livez succeeds during log recovery, and does not depend on other nodes.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            # Parallel rollouts and disruption budgets ignore minReadySeconds, but not readiness.
            initialDelaySeconds: {{ int .Values.readinessDelaySeconds }}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/highwater}
            - {name: config, mountPath: /etc/highwater/config, readOnly: true}
            {{- if .Values.tls.secretName }}
            - {name: tls, mountPath: /etc/highwater/tls, readOnly: true}
            {{- end }}
            {{- if .Values.sasl.secretName }}
            - {name: sasl, mountPath: /etc/highwater/sasl, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          downwardAPI:
            items:
              {{- range list "start.sh" "pre-stop.sh" "server.properties" "client.properties" }}
              - path: {{ . }}
                fieldRef:
                  fieldPath: metadata.annotations['highwater/{{ . }}']
              {{- end }}
        {{- if .Values.tls.secretName }}
        - name: tls
          secret:
            secretName: {{ .Values.tls.secretName | quote }}
            # Mode 0440.
            defaultMode: 288
            items:
              - {key: {{ .Values.tls.keyStore | quote }}, path: node.pem}
              - {key: {{ .Values.tls.trustStore | quote }}, path: ca.pem}
        {{- end }}
        {{- if .Values.sasl.secretName }}
        - name: sasl
          secret:
            secretName: {{ .Values.sasl.secretName | quote }}
            defaultMode: 288
            items:
              - {key: password, path: password}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size | quote }}
