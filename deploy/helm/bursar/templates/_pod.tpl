{{/* What every pod has. It meets the restricted Pod Security Standard. */}}
{{- define "bursar.pod" -}}
serviceAccountName: {{ include "bursar.name" . }}
automountServiceAccountToken: false
# Service links would be variables named BURSAR_…, which are flags.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- with .Values.user.id }}
  runAsUser: {{ int64 . }}
  {{- end }}
  {{- if not (kindIs "invalid" .Values.user.group) }}
  runAsGroup: {{ int64 .Values.user.group }}
  fsGroup: {{ int64 .Values.user.group }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "bursar.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "bursar.env" -}}
{{- if .Values.caCertificates }}
- {name: BURSAR_CA_FILE, value: /etc/bursar/ca/ca.pem}
{{- end }}
{{- with .Values.env }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* A variable from the chart's Secret. Takes (list $ variable key). */}}
{{- define "bursar.secretEnv" -}}
- name: {{ index . 1 }}
  valueFrom:
    secretKeyRef: {name: {{ include "bursar.secret" (first .) | quote }}, key: {{ last . }}}
{{- end }}

{{- define "bursar.caMount" -}}
{{- if .Values.caCertificates }}
- {name: ca, mountPath: /etc/bursar/ca, readOnly: true}
{{- end }}
{{- end }}

{{- define "bursar.caVolume" -}}
{{- if .Values.caCertificates }}
- {name: ca, configMap: {name: {{ include "bursar.name" . }}-ca}}
{{- end }}
{{- end }}

{{- define "bursar.claim" -}}
accessModes: [ReadWriteOnce]
resources:
  requests: {storage: {{ quote .size }}}
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}
