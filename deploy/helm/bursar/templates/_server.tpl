{{/* What nodes and standalone gateways share. */}}

{{- define "bursar.serverArgs" -}}
- --master-key-file=/etc/bursar/keys/master-key
{{- if .Values.tls.existingSecret }}
- --https-cert=/etc/bursar/https/tls.crt
- --https-key=/etc/bursar/https/tls.key
{{- end }}
{{- range $flag, $networks := dict "trusted-proxies" .Values.trustedProxies "provider-allow" .Values.providerAllow "outbound-allow" .Values.outboundAllow }}
{{- range $networks }}
- {{ printf "--%s=%s" $flag . | quote }}
{{- end }}
{{- end }}
{{- end }}

{{- define "bursar.gatewayArgs" -}}
- --gateway-addr=:7060
- --drain-timeout={{ int .Values.gateway.drainTimeoutSeconds }}s
{{- with .Values.gateway.failOpen }}
- --fail-open-for={{ int .minutes }}m
- --fail-open-usd={{ float64 .usd | printf "%.2f" }}
{{- end }}
{{- end }}

{{/* Whole directories and no subPath, so that renewed certificates and master keys reach a running pod. */}}
{{- define "bursar.serverMounts" -}}
- {name: data, mountPath: /var/lib/bursar}
- {name: keys, mountPath: /etc/bursar/keys, readOnly: true}
{{- if .Values.tls.existingSecret }}
- {name: https, mountPath: /etc/bursar/https, readOnly: true}
{{- end }}
{{- include "bursar.caMount" . }}
{{- end }}

{{- define "bursar.serverVolumes" -}}
- name: keys
  secret:
    secretName: {{ include "bursar.secret" . | quote }}
    defaultMode: 288 # 0440
    items: [{key: master-key, path: master-key}]
{{- with .Values.tls.existingSecret }}
- {name: https, secret: {secretName: {{ quote . }}, defaultMode: 288}}
{{- end }}
{{- include "bursar.caVolume" . }}
{{- end }}

{{/* This and the next take (list $ component values). */}}
{{- define "bursar.podMetadata" -}}
labels:
  {{- merge (include "bursar.selector" (initial .) | fromYaml) (last .).podLabels | toYaml | nindent 2 }}
annotations:
  {{- /* The authorities are read only at the start. */}}
  {{- merge (dict "checksum/ca" (sha256sum (first .).Values.caCertificates)) (last .).podAnnotations | toYaml | nindent 2 }}
{{- end }}

{{- define "bursar.placement" -}}
{{- $selector := dict "matchLabels" (include "bursar.selector" (initial .) | fromYaml) | toJson -}}
{{- with last . -}}
topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {{ $selector }}}
affinity:
  podAntiAffinity:
    {{- if eq .spread "required" }}
    requiredDuringSchedulingIgnoredDuringExecution:
      - {topologyKey: kubernetes.io/hostname, labelSelector: {{ $selector }}}
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {{ $selector }}}
    {{- end }}
nodeSelector: {{ toJson .nodeSelector }}
tolerations: {{ toJson .tolerations }}
priorityClassName: {{ quote .priorityClassName }}
{{- end }}
{{- end }}

{{- define "bursar.serviceType" -}}
type: {{ .type }}
{{- if ne .type "ClusterIP" }}
externalTrafficPolicy: {{ .externalTrafficPolicy }}
{{- end }}
{{- end }}

{{/* Takes (list $ component suffix). */}}
{{- define "bursar.disruptionBudget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "bursar.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "bursar.selector" (initial .) | nindent 6 }}
{{- end }}
