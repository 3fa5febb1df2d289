{{/* Not empty unless the values opt out of security. `helm upgrade --reuse-values` may lack the whole section. */}}
{{- define "ottla.isSecured" -}}
{{- if ne (toString (.Values.security).enabled) "false" }}true{{ end -}}
{{- end }}

{{/* Not empty if the nodes run with --secure, instead of the operator's own certificates or without security. */}}
{{- define "ottla.usesSecureFlag" -}}
{{- if not .Values.tls.secretName }}{{ include "ottla.isSecured" . }}{{ end -}}
{{- end }}

{{- define "ottla.secretName" -}}
{{ (.Values.security).secretName | default (printf "%s-security" (include "ottla.name" .)) }}
{{- end }}

{{/*
`helm template` cannot see an installed release. So a secured one has another selector, which Kubernetes refuses to
change, and another ConfigMap. The nodes of an open release then keep running as they are.
*/}}
{{- define "ottla.podLabels" -}}
{{ include "ottla.selector" . }}
{{- if include "ottla.usesSecureFlag" . }}
ottla/secure: "true"
{{- end }}
{{- end }}

{{- define "ottla.configName" -}}
{{ include "ottla.name" . }}{{ if include "ottla.usesSecureFlag" . }}-secure{{ end }}
{{- end }}

{{/* A volume with some keys of the Secret. The argument is a list of the chart's context and the keys. */}}
{{- define "ottla.securityVolume" -}}
{{- if include "ottla.usesSecureFlag" (first .) -}}
- name: security
  secret:
    secretName: {{ include "ottla.secretName" (first .) | quote }}
    defaultMode: 288 # 0440
    items:
      {{- range rest . }}
      - {key: {{ . }}, path: {{ . }}}
      {{- end }}
{{- end }}
{{- end }}

{{/* The admin's client properties. The argument is the password. */}}
{{- define "ottla.adminLogin" -}}
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="{{ . }}";
{{ end }}

{{/* Rejects values that would leave the cluster open by accident, or lock out the clients of an installed one. */}}
{{- define "ottla.validateSecurity" -}}
{{- $name := include "ottla.name" . -}}
{{- $usesFlag := not (empty (include "ottla.usesSecureFlag" .)) -}}

{{- if and .Values.tls.secretName (include "ottla.isSecured" .) -}}
{{- if or (ne .Values.tls.clientAuth "required") (not (get .Values.config "authorizer.class.name")) -}}
{{- fail "tls.secretName alone lets every client do everything. Set tls.clientAuth=required and an authorizer (see `ottla docs reference/deployment`), or set security.enabled=false" -}}
{{- end -}}
{{- end -}}

{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $hadFlag := eq (dig "spec" "selector" "matchLabels" "ottla/secure" "" $installed) "true" -}}
{{- if and $installed $usesFlag (not $hadFlag) -}}
{{- fail "this release was installed without logins, and securing it would lock out its clients. To upgrade it as it is, set security.enabled=false" -}}
{{- else if and $hadFlag (not $usesFlag) -}}
{{- fail "this release is secured, so security.enabled must stay true, and tls.secretName empty" -}}
{{- end -}}

{{- if and $usesFlag (not (.Values.security).secretName) -}}
{{- $hasData := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) -}}
{{- if and $hasData (not (lookup "v1" "Secret" .Release.Namespace (include "ottla.secretName" .))) -}}
{{- fail (printf "the release has volumes, but no Secret %s. Restore that Secret. If the cluster has run without logins, set security.enabled=false" (include "ottla.secretName" .)) -}}
{{- end -}}
{{- end -}}
{{- end }}
