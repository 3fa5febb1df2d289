# One file per pod, because the image has no shell that could derive a node's settings from the pod name.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "ottla.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
data:
  {{- range $id := until (int .Values.replicas) }}
  {{- $pod := printf "%s-%d" (include "ottla.name" $) $id }}
  {{- $host := printf "%s.%s" $pod (include "ottla.domain" $) }}
  {{ $pod }}.properties: |
    node.id={{ $id }}
    {{- if lt $id (int $.Values.controllers) }}
    process.roles=broker,controller
    listeners=CLIENT://:9092,INTERNAL://:9094,CONTROLLER://:9093
    advertised.listeners=CLIENT://{{ $host }}:9092,INTERNAL://{{ $host }}:9094,CONTROLLER://{{ $host }}:9093
    {{- else }}
    process.roles=broker
    listeners=CLIENT://:9092,INTERNAL://:9094
    advertised.listeners=CLIENT://{{ $host }}:9092,INTERNAL://{{ $host }}:9094
    {{- end }}
    {{- include "ottla.properties" $ | trim | nindent 4 }}
  {{- end }}
