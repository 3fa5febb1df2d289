{{/* The name of the StatefulSet. Kubernetes cannot create its pods if the name has more than 52 characters. */}}
{{- define "ottla.name" -}}
{{- $name := ternary .Release.Name (printf "%s-ottla" .Release.Name) (contains "ottla" .Release.Name) -}}
{{- if gt (len $name) 52 }}{{ fail "the release name is too long" }}{{ end -}}
{{- $name -}}
{{- end }}

{{/* The DNS domain of the pods. */}}
{{- define "ottla.domain" -}}
{{ include "ottla.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The service account of the nodes. Empty for the namespace's default. */}}
{{- define "ottla.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (ternary (include "ottla.name" .) "" .Values.serviceAccount.create) }}
{{- end }}

{{- define "ottla.selector" -}}
app.kubernetes.io/name: ottla
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "ottla.labels" -}}
{{ include "ottla.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "ottla.podSecurityContext" -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
fsGroupChangePolicy: OnRootMismatch
seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "ottla.securityContext" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}

{{- define "ottla.tlsVolume" -}}
{{- with .Values.tls }}{{ if .secretName -}}
- name: tls
  secret:
    secretName: {{ .secretName | quote }}
    defaultMode: 288 # 0440
    items:
      - {key: {{ .keystoreKey | quote }}, path: keystore.pem}
      - {key: {{ .truststoreKey | quote }}, path: truststore.pem}
{{- end }}{{ end }}
{{- end }}

{{/* What the containers of the node and of the restore have in common. */}}
{{- define "ottla.container" -}}
image: {{ required "image is required; see `ottla docs operate/kubernetes` for how to build one" .Values.image | quote }}
env:
  - name: POD_NAME
    valueFrom: {fieldRef: {fieldPath: metadata.name}}
{{- with .Values.envFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
resources: {{- toYaml .Values.resources | nindent 2 }}
securityContext: {{- include "ottla.securityContext" . | nindent 2 }}
volumeMounts:
  - {name: data, mountPath: /var/lib/ottla}
  - {name: config, mountPath: /etc/ottla/config, readOnly: true}
  {{- if .Values.tls.secretName }}
  # Do not use subPath: it would keep renewed certificates from reaching the running node.
  - {name: tls, mountPath: /etc/ottla/tls, readOnly: true}
  {{- else if include "ottla.usesSecureFlag" . }}
  - {name: security, mountPath: /etc/ottla/security, readOnly: true}
  {{- end }}
{{- end }}

{{/* The address at which external clients reach a node. The argument is a list of the chart's context and the id. */}}
{{- define "ottla.externalAddress" -}}
{{- $external := (first .).Values.external -}}
{{- $port := eq $external.type "NodePort" | ternary (add $external.firstNodePort (last .)) 9092 -}}
{{ $external.host | replace "{id}" (toString (last .)) }}:{{ $port }}
{{- end }}

{{/* Rejects an external listener that clients could not use, or that would let them in by accident. */}}
{{- define "ottla.validateExternal" -}}
{{- $external := .Values.external -}}
{{- if not (has $external.type (list "NodePort" "LoadBalancer")) -}}
{{- fail "external.type must be NodePort or LoadBalancer" -}}
{{- end -}}
{{- if not $external.host }}{{ fail "external.host must be the name at which clients reach a node" }}{{ end -}}
{{- if and (eq $external.type "LoadBalancer") (not (contains "{id}" $external.host)) -}}
{{- fail "external.host must contain {id}, because each node has its own load balancer" -}}
{{- end -}}
{{- if and $external.sourceRanges (ne $external.type "LoadBalancer") -}}
{{- fail "external.sourceRanges needs the type LoadBalancer; a NodePort would ignore it" -}}
{{- end -}}
{{- if not (has $external.authentication (list "scram" "certificate" "none")) -}}
{{- fail "external.authentication must be scram, certificate or none" -}}
{{- end -}}
{{- if include "ottla.usesSecureFlag" . -}}
{{- if ne $external.authentication "scram" -}}
{{- fail "external.authentication must be scram, unless you set tls.secretName or security.enabled=false" -}}
{{- end -}}
{{- else if and (ne $external.authentication "none") (not .Values.tls.secretName) -}}
{{- fail "the external listener needs tls.secretName for its logins. To let everyone in, set external.authentication=none" -}}
{{- end -}}
{{- end }}

{{/* Rejects values with which the cluster would not work. */}}
{{- define "ottla.validate" -}}
{{- $controllers := int .Values.controllers -}}
{{- if not (has $controllers (list 1 3 5)) }}{{ fail "controllers must be 1, 3 or 5" }}{{ end -}}
{{- if lt (int .Values.replicas) $controllers }}{{ fail "replicas must not be less than controllers" }}{{ end -}}
{{- if lt (int .Values.replicas) (int (get .Values.config "default.replication.factor")) -}}
{{- fail "replicas must not be less than default.replication.factor in config" -}}
{{- end -}}
{{- if and (ne .Values.tls.clientAuth "none") (not .Values.tls.secretName) -}}
{{- fail "tls.clientAuth needs tls.secretName" -}}
{{- end -}}
{{- if and .Values.restore.from (has .Values.clusterId (list "" .Values.restore.from)) -}}
{{- fail "restore.from needs a new clusterId; see `ottla docs operate/recover-deployment`" -}}
{{- end -}}
{{- if and .Values.serviceAccount.annotations (not .Values.serviceAccount.create) -}}
{{- fail "serviceAccount.annotations needs serviceAccount.create" -}}
{{- end -}}
{{- include "ottla.validateSecurity" . -}}
{{- if .Values.external.type }}{{ include "ottla.validateExternal" . }}{{ end -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "ottla.name" .) -}}
{{- if ne $controllers (int (dig "metadata" "annotations" "ottla/controllers" $controllers $installed)) -}}
{{- fail "controllers cannot change after installation, because the quorum is static" -}}
{{- end -}}
{{- end }}

{{/* The properties that all nodes share. They do not depend on `replicas`, so adding a node restarts no other. */}}
{{- define "ottla.properties" -}}
{{- $properties := include "ottla.defaults" . | fromYaml -}}
{{- range $key, $value := .Values.config -}}
{{- if or (kindIs "map" $value) (kindIs "slice" $value) -}}
{{- fail (printf "config.%s must be a string, number or boolean; with --set, escape the dots in its name" $key) -}}
{{- end -}}
{{- $_ := set $properties $key $value -}}
{{- end -}}
{{- /* Helm reads numbers as floats, and only toJson prints large ones without an exponent. */ -}}
{{- range $key, $value := $properties }}
{{ $key }}={{ kindIs "string" $value | ternary $value (toJson $value) | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- end }}
{{- end }}

{{/* The chart's own properties, as YAML. */}}
{{- define "ottla.defaults" -}}
{{- $name := include "ottla.name" . -}}
{{- $voters := list -}}
{{- range $id := until (int .Values.controllers) -}}
{{- $voters = append $voters (printf "%d@%s-%d.%s:9093" $id $name $id (include "ottla.domain" $)) -}}
{{- end -}}
{{- /* 21 hexadecimal digits and an A are the base64 form of 16 bytes. */ -}}
{{- $derivedId := printf "%s/%s" .Release.Namespace $name | sha256sum | trunc 21 | printf "%sA" -}}
ottla.cluster.id: {{ .Values.clusterId | default $derivedId | quote }}
controller.quorum.voters: {{ join "," $voters }}
controller.listener.names: CONTROLLER
ottla.http.listener: ":9080"
ottla.registry.listener: ":8081"
log.dirs: /var/lib/ottla/data
{{- if not (include "ottla.usesSecureFlag" .) }}
{{ include "ottla.listenerSecurity" . }}
{{- end }}
{{- end }}

{{/* The security of the listeners without --secure, as YAML. */}}
{{- define "ottla.listenerSecurity" -}}
{{- $protocol := ternary "SSL" "PLAINTEXT" (not (empty .Values.tls.secretName)) -}}
{{- $protocols := printf "CLIENT:%s,CONTROLLER:%s,INTERNAL:%s" $protocol $protocol $protocol -}}
{{- $external := .Values.external -}}
{{- if $external.type -}}
{{- $protocols = printf "%s,EXTERNAL:%s" $protocols (eq $external.authentication "scram" | ternary "SASL_SSL" $protocol) -}}
{{- end -}}
inter.broker.listener.name: INTERNAL
listener.security.protocol.map: {{ $protocols }}
{{- if not (include "ottla.isSecured" .) }}
{{- /* Pods and load balancers can have public addresses, and the values have opted out. */}}
ottla.trusted.networks: 0.0.0.0/0,::/0
{{- end }}
{{- if .Values.tls.secretName }}
ssl.keystore.type: PEM
ssl.keystore.location: /etc/ottla/tls/keystore.pem
ssl.truststore.type: PEM
ssl.truststore.location: /etc/ottla/tls/truststore.pem
listener.name.controller.ssl.client.auth: required
listener.name.internal.ssl.client.auth: required
listener.name.client.ssl.client.auth: {{ .Values.tls.clientAuth | quote }}
listener.name.http.ssl.client.auth: {{ .Values.tls.clientAuth | quote }}
{{- end }}
{{- if and $external.type (eq $external.authentication "scram") }}
listener.name.external.sasl.enabled.mechanisms: SCRAM-SHA-512,SCRAM-SHA-256
{{- else if and $external.type (eq $external.authentication "certificate") }}
listener.name.external.ssl.client.auth: required
{{- end }}
{{- end }}
