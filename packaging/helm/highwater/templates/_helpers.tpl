{{/* The name of the StatefulSet. It is short enough for the names and labels derived from it. */}}
{{- define "highwater.name" -}}
{{- $name := ternary .Release.Name (printf "%s-highwater" .Release.Name) (contains "highwater" .Release.Name) -}}
{{- if gt (len $name) 50 -}}
{{- fail (printf "the name %s has %d characters, but the limit is 50. Use a shorter release name" $name (len $name)) -}}
{{- end -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) -}}
{{- fail (printf "the name %s is not a valid Service name. Use a release name that starts with a letter and has no dots" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* The DNS domain of the pods. */}}
{{- define "highwater.podDomain" -}}
{{ include "highwater.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "highwater.selectorLabels" -}}
app.kubernetes.io/name: highwater
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/*
Kubernetes rejects an upgrade that changes these labels, because they are part of the selector.
Otherwise, an upgrade that omits the values file would disable TLS and SASL.
*/}}
{{- define "highwater.immutableLabels" -}}
highwater-voters: {{ int .Values.voters | quote }}
highwater-protocol: {{ include "highwater.protocol" . }}
{{- end -}}

{{- define "highwater.labels" -}}
{{ include "highwater.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* The value of controller.quorum.voters. */}}
{{- define "highwater.voters" -}}
{{- range $id := until (int .Values.voters) -}}
{{ if $id }},{{ end }}{{ $id }}@{{ include "highwater.name" $ }}-{{ $id }}.{{ include "highwater.podDomain" $ }}:9093
{{- end -}}
{{- end -}}

{{/* The security protocol of all listeners. */}}
{{- define "highwater.protocol" -}}
{{ if .Values.sasl.secretName }}SASL_{{ end }}{{ if .Values.tls.secretName }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end -}}
