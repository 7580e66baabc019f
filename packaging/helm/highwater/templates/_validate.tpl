{{/* Rejects values whose problem values.schema.json cannot express or explain. */}}
{{- define "highwater.validate" -}}
{{- if not .Values.image.repository -}}
{{- fail "image.repository is required. Build the image from the Containerfile, push it to your registry, and set image.repository to its name" -}}
{{- end -}}
{{- if lt (int .Values.replicas) (int .Values.voters) -}}
{{- fail (printf "replicas is %d, but must be at least voters, which is %d. For a new single-node cluster, set both to 1" (int .Values.replicas) (int .Values.voters)) -}}
{{- end -}}
{{- include "highwater.validateConfig" . -}}
{{- if .Values.external.enabled -}}
{{- include "highwater.validateExternal" . -}}
{{- end -}}
{{- end -}}

{{- define "highwater.validateConfig" -}}
{{- $managed := list "node.id" "broker.id" "process.roles" "listeners" "advertised.listeners" "listener.security.protocol.map" "inter.broker.listener.name" "controller.listener.names" "controller.quorum.voters" "controller.quorum.bootstrap.servers" "zookeeper.connect" "log.dir" "log.dirs" "metadata.log.dir" "highwater.metrics.listener" -}}
{{- if .Values.rack.enabled -}}
{{- $managed = append $managed "broker.rack" -}}
{{- end -}}
{{- if .Values.sasl.secretName -}}
{{- $managed = concat $managed (list "super.users" "config.providers" "authorizer.class.name" "sasl.mechanism.inter.broker.protocol" "sasl.mechanism.controller.protocol") -}}
{{- end -}}
{{- range $key, $value := .Values.config -}}
{{- if has $key $managed -}}
{{- fail (printf "config cannot set %s, because the chart manages it. Remove it, and see values.yaml for the value that controls it" $key) -}}
{{- end -}}
{{- if regexMatch "(password|secret|secret\\.key|master\\.key|jaas\\.config|keystore\\.key)$" $key -}}
{{- $variable := $key | replace "_" "__" | replace "-" "___" | replace "." "_" | upper -}}
{{- fail (printf "config cannot set %s, because it would store a secret in the pod template. Add KAFKA_%s to extraEnv, with valueFrom.secretKeyRef" $key $variable) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "highwater.validateExternal" -}}
{{- $external := .Values.external -}}
{{- if not (or $external.allowInsecure (and .Values.tls.secretName .Values.sasl.secretName)) -}}
{{- fail "external.enabled requires tls.secretName and sasl.secretName. To expose the cluster without them, set external.allowInsecure" -}}
{{- end -}}
{{- if eq $external.type "LoadBalancer" -}}
{{- if not (contains "{id}" $external.host) -}}
{{- fail "with external.type=LoadBalancer, external.host must contain {id}, because each broker needs its own address. Use a name such as broker-{id}.example.com" -}}
{{- end -}}
{{- else -}}
{{- $last := sub (add $external.firstNodePort .Values.replicas) 1 -}}
{{- if gt $last 32767 -}}
{{- fail (printf "the last broker would get node port %d, but the limit is 32767. Lower external.firstNodePort" $last) -}}
{{- end -}}
{{- if and .Values.tls.secretName (not $external.host) -}}
{{- fail "external.host is required with TLS, because clients verify it against the certificate. Use a name that resolves to your Kubernetes nodes" -}}
{{- end -}}
{{- end -}}
{{- end -}}
