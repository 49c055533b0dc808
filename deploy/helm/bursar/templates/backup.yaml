{{- if and .Values.backup.enabled (not .Values.restore.enabled) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "bursar.metadata" (list . "backup" "-backup") | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # Exit code 3: the backup is stored, but the cluster has lost a segment. Retries would only push older backups out.
      podFailurePolicy:
        rules:
          - {action: FailJob, onExitCodes: {operator: In, values: [3]}}
      # A pod that never starts must not block later backups.
      activeDeadlineSeconds: 7200
      template:
        metadata:
          labels:
            {{- include "bursar.selector" (list . "backup") | nindent 12 }}
        spec:
          {{- include "bursar.pod" . | nindent 10 }}
          restartPolicy: Never
          nodeSelector: {{ toJson .Values.nodes.nodeSelector }}
          tolerations: {{ toJson .Values.nodes.tolerations }}
          containers:
            - name: backup
              {{- include "bursar.container" . | nindent 14 }}
              args:
                - backups
                - run
                - --admin={{ include "bursar.scheme" . }}://{{ include "bursar.name" . }}.{{ .Release.Namespace }}.svc:7080
                - {{ print "--to=" (include "bursar.backupLocation" .) | quote }}
                - --keep={{ int .Values.backup.keep }}
                {{- range .Values.backup.encryptTo }}
                - --encrypt-to={{ . }}
                {{- end }}
                {{- include "bursar.backupArgs" . | indent 16 }}
              env:
                {{- include "bursar.secretEnv" (list . "BURSAR_TOKEN" "backup-token") | nindent 16 }}
                {{- include "bursar.env" . | indent 16 }}
              envFrom: {{ include "bursar.backupEnvFrom" . }}
              resources: {{ toJson .Values.backup.resources }}
              volumeMounts:
                {{- include "bursar.backupMounts" . | indent 16 }}
          volumes:
            {{- include "bursar.backupVolumes" . | indent 12 }}
{{- end }}
