{{/* The settings that all pods share. files/start.sh adds the others. */}}
{{- define "highwater.serverProperties" -}}
{{- $protocol := include "highwater.protocol" . -}}
controller.listener.names=CONTROLLER
inter.broker.listener.name=INTERNAL
listener.security.protocol.map=INTERNAL:{{ $protocol }},CLIENTS:{{ $protocol }},CONTROLLER:{{ $protocol }},EXTERNAL:{{ $protocol }}
log.dirs=/var/lib/highwater/data
highwater.metrics.listener=0.0.0.0:9404
{{- if not (hasKey .Values.config "default.replication.factor") }}
{{- /* It must not depend on replicas, or scaling would restart the pods. */}}
default.replication.factor={{ min 3 .Values.voters }}
{{- end }}
{{- if not (hasKey .Values.config "controller.quorum.auto.join.enable") }}
{{- /* In a dynamic quorum, a voter with a new volume has to replace its old entry. */}}
controller.quorum.auto.join.enable=true
{{- end }}
{{- if not (hasKey .Values.config "initial.broker.registration.timeout.ms") }}
{{- /* Voters that exit and back off may never run at the same time, and so never form a quorum. */}}
initial.broker.registration.timeout.ms=2147483647
{{- end }}
{{- if .Values.tls.secretName }}
{{ include "highwater.keyStore" . }}
{{ include "highwater.trustStore" . }}
{{- end }}
{{- if .Values.sasl.secretName }}
{{ include "highwater.passwordProvider" . }}
sasl.enabled.mechanisms=SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
sasl.mechanism.controller.protocol=SCRAM-SHA-512
listener.name.internal.scram-sha-512.sasl.jaas.config={{ include "highwater.nodeLogin" . }}
listener.name.controller.scram-sha-512.sasl.jaas.config={{ include "highwater.nodeLogin" . }}
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:{{ prepend .Values.sasl.superUsers .Values.sasl.username | join ";User:" }}
{{- end }}
{{- range $key, $value := .Values.config }}
{{- if kindIs "string" $value }}
{{ $key }}={{ $value | replace "\\" "\\\\" | replace "\n" "\\n" | replace "\r" "\\r" }}
{{- else if not (kindIs "invalid" $value) }}
{{- /* Unlike the default format, JSON does not print large numbers with an exponent. */}}
{{ $key }}={{ toJson $value }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The settings of the commands that run inside a pod. */}}
{{- define "highwater.clientProperties" -}}
security.protocol={{ include "highwater.protocol" . }}
{{- if .Values.tls.secretName }}
{{ include "highwater.trustStore" . }}
{{- if keys .Values.config | join "," | contains "ssl.client.auth" }}
{{ include "highwater.keyStore" . }}
{{- end }}
{{- end }}
{{- if .Values.sasl.secretName }}
{{ include "highwater.passwordProvider" . }}
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config={{ include "highwater.nodeLogin" . }}
{{- end }}
{{- end -}}

{{- define "highwater.keyStore" -}}
ssl.keystore.type=PEM
ssl.keystore.location=/etc/highwater/tls/node.pem
{{- end -}}

{{- define "highwater.trustStore" -}}
ssl.truststore.type=PEM
ssl.truststore.location=/etc/highwater/tls/ca.pem
{{- end -}}

{{- define "highwater.passwordProvider" -}}
config.providers=secret
config.providers.secret.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
config.providers.secret.param.allowed.paths=/etc/highwater/sasl
{{- end -}}

{{- define "highwater.nodeLogin" -}}
org.apache.kafka.common.security.scram.ScramLoginModule required username="{{ .Values.sasl.username }}" password="${secret:/etc/highwater/sasl:password}";
{{- end -}}
