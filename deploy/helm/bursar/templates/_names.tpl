{{/* At most 44 characters, so that NAME-gateway stays within the 52 of a StatefulSet. */}}
{{- define "bursar.name" -}}
{{ contains "bursar" .Release.Name | ternary .Release.Name (print .Release.Name "-bursar") | replace "." "-" | trunc 44 | trimSuffix "-" }}
{{- end }}

{{- define "bursar.secret" -}}
{{ .Values.existingSecret | default (include "bursar.name" .) }}
{{- end }}

{{- define "bursar.scheme" -}}
{{ if .Values.tls.existingSecret }}https{{ else }}http{{ end }}
{{- end }}

{{- define "bursar.gatewayURL" -}}
{{ .Values.gatewayURL | default (printf "%s://%s-gateway.%s.svc:7060" (include "bursar.scheme" .) (include "bursar.name" .) .Release.Namespace) }}
{{- end }}

{{/* The DNS name of a node. Takes (list $ ordinal). */}}
{{- define "bursar.nodeHost" -}}
{{- $name := include "bursar.name" (first .) -}}
{{ $name }}-{{ last . }}.{{ $name }}-nodes.{{ (first .).Release.Namespace }}.svc
{{- end }}

{{/* Both take (list $ component). */}}
{{- define "bursar.selector" -}}
app.kubernetes.io/name: bursar
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "bursar.labels" -}}
{{ include "bursar.selector" . }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
helm.sh/chart: bursar-{{ (first .).Chart.Version | replace "+" "_" }}
{{- end }}

{{/* Takes (list $ component suffix). */}}
{{- define "bursar.metadata" -}}
name: {{ include "bursar.name" (first .) }}{{ last . }}
namespace: {{ (first .).Release.Namespace | quote }}
labels:
  {{- include "bursar.labels" (initial .) | nindent 2 }}
{{- end }}
