{{/* How the backup and restore jobs reach the backups. */}}

{{- define "bursar.backupLocation" -}}
{{ .Values.backup.s3.url | default "/backups" | trimSuffix "/" }}
{{- end }}

{{- define "bursar.backupArgs" -}}
{{- with .Values.backup.s3.region }}
- {{ print "--s3-region=" . | quote }}
{{- end }}
{{- with .Values.backup.s3.endpoint }}
- {{ print "--s3-endpoint=" . | quote }}
{{- end }}
{{- end }}

{{- define "bursar.backupEnvFrom" -}}
{{- $all := .Values.envFrom }}
{{- with .Values.backup.s3.existingSecret }}{{ $all = append $all (dict "secretRef" (dict "name" .)) }}{{ end }}
{{- toJson $all }}
{{- end }}

{{- define "bursar.backupMounts" -}}
{{- if .Values.backup.existingClaim }}
- {name: backups, mountPath: /backups}
{{- end }}
{{- include "bursar.caMount" . }}
{{- end }}

{{- define "bursar.backupVolumes" -}}
{{- with .Values.backup.existingClaim }}
- {name: backups, persistentVolumeClaim: {claimName: {{ quote . }}}}
{{- end }}
{{- include "bursar.caVolume" . }}
{{- end }}
