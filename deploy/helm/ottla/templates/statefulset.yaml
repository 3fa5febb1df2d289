{{- include "ottla.validate" . -}}
{{- $usesSecureFlag := include "ottla.usesSecureFlag" . -}}
{{- $scheme := ternary "HTTP" "HTTPS" (empty (or $usesSecureFlag .Values.tls.secretName)) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "ottla.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
  annotations:
    ottla/controllers: {{ .Values.controllers | quote }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "ottla.name" . }}-nodes
  # No pod becomes ready without a quorum, so all must start together. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels: {{- include "ottla.podLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ottla.podLabels" . | nindent 8 }}
        {{- range $key, $value := .Values.podLabels }}
        {{ $key }}: {{ $value | quote }}
        {{- end }}
      annotations:
        checksum/config: {{ include "ottla.properties" . | sha256sum | quote }}
        {{- if .Values.external.type }}
        checksum/external: {{ include "ottla.externalAddress" (list . 0) | sha256sum | quote }}
        {{- end }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      # A graceful shutdown may take 80 s.
      terminationGracePeriodSeconds: 120
      {{- with include "ottla.serviceAccount" . }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      # The nodes do not use Kubernetes' API. A cloud's identity mounts a token of its own.
      automountServiceAccountToken: false
      # Disabled, because a Service named ottla would inject OTTLA_* variables, which look like Ottla's settings.
      enableServiceLinks: false
      securityContext: {{- include "ottla.podSecurityContext" . | nindent 8 }}
      {{- if .Values.restore.from }}
      initContainers:
        - name: restore
          args:
            - restore
            - --init
            - --source-is-gone
            - --config=/etc/ottla/config/$(POD_NAME).properties
            - {{ printf "--cluster-id=%s" .Values.restore.from | quote }}
            - --brokers={{ .Values.replicas }}
            {{- range .Values.restore.args }}
            - {{ . | quote }}
            {{- end }}
          {{- include "ottla.container" . | nindent 10 }}
      {{- end }}
      containers:
        - name: ottla
          args:
            - start
            - --config
            - /etc/ottla/config/$(POD_NAME).properties
            {{- if $usesSecureFlag }}
            - --secure
            - --join-bundle=/etc/ottla/security/join.bundle
            - --admin-password-file=/etc/ottla/security/admin.password
            {{- /* Every name under which a pod can resolve the two Services. */}}
            {{- range $service := list (include "ottla.name" .) (printf "%s-nodes" (include "ottla.name" .)) }}
            - --tls-name={{ $service }}
            - --tls-name={{ $service }}.{{ $.Release.Namespace }}
            - --tls-name={{ $service }}.{{ $.Release.Namespace }}.svc
            - --tls-name={{ $service }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
            {{- end }}
            {{- end }}
          {{- include "ottla.container" . | nindent 10 }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            {{- if not $usesSecureFlag }}
            - {name: internal, containerPort: 9094}
            {{- end }}
            {{- if .Values.external.type }}
            - {name: external, containerPort: 9095}
            {{- end }}
            - {name: http, containerPort: 9080}
            - {name: registry, containerPort: 8081}
          # The HTTP port responds once the node has scanned its log directories. Allow 30 minutes for the scan.
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          # /healthz does not depend on other nodes, so an outage of the quorum restarts no pod.
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          # /readyz waits until the node's replicas are in sync, and so paces a rolling update.
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
      volumes:
        - name: config
          configMap: {name: {{ include "ottla.configName" . }}}
        {{- include "ottla.tlsVolume" . | nindent 8 }}
        {{- include "ottla.securityVolume" (list . "join.bundle" "admin.password") | nindent 8 }}
      {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "topologySpreadConstraints" "affinity" }}
      {{- with get $.Values $key }}
      {{ $key }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      {{- if not .Values.affinity }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "ottla.selector" . | nindent 20 }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
