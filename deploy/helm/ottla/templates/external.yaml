{{- $external := .Values.external }}
{{- if $external.type }}
{{- range $id := until (int $.Values.replicas) }}
{{- $pod := printf "%s-%d" (include "ottla.name" $) $id }}
---
# A client must reach the leader of each partition, so each node has its own address.
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-external
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "ottla.labels" $ | nindent 4 }}
  {{- with $external.annotations }}
  annotations:
    {{- range $key, $value := . }}
    {{ $key | quote }}: {{ toString $value | replace "{id}" (toString $id) | quote }}
    {{- end }}
  {{- end }}
spec:
  type: {{ $external.type }}
  # Clients must reach a leader that is not ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "ottla.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  {{- if eq $external.type "LoadBalancer" }}
  # Keeps the clients' addresses, on which ACLs, quotas and the limits of failed logins depend.
  externalTrafficPolicy: Local
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- end }}
  ports:
    - name: kafka
      port: 9092
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstNodePort $id }}
      {{- end }}
{{- end }}
{{- end }}
