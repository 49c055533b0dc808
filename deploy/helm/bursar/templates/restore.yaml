{{- if .Values.restore.enabled }}
{{- $name := include "bursar.name" . }}
# The StatefulSet adopts this claim by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-0
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "bursar.selector" (list . "node") | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
spec:
  {{- include "bursar.claim" .Values.nodes.storage | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* A Job cannot be changed, so each attempt has its own. */}}
  {{- include "bursar.metadata" (list . "restore" (printf "-restore-%d" .Release.Revision)) | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- include "bursar.selector" (list . "restore") | nindent 8 }}
    spec:
      {{- include "bursar.pod" . | nindent 6 }}
      restartPolicy: Never
      nodeSelector: {{ toJson .Values.nodes.nodeSelector }}
      tolerations: {{ toJson .Values.nodes.tolerations }}
      containers:
        - name: restore
          {{- include "bursar.container" . | nindent 10 }}
          args:
            - restore
            - --node-id={{ $name }}-0
            - --data-dir=/var/lib/bursar/node
            - --backup-key-file=/etc/bursar/restore/backup.key
            - --in-doubt={{ .Values.restore.inDoubt }}
            {{- if .Values.restore.discardSecrets }}
            - --discard-secrets
            {{- end }}
            {{- if .Values.archive.url }}
            {{- range $flag, $value := dict "archive" .Values.archive.url "archive-s3-region" .Values.archive.region "archive-s3-endpoint" .Values.archive.endpoint }}
            {{- with $value }}
            - {{ print "--" $flag "=" . | quote }}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- range .Values.restore.extraArgs }}
            - {{ quote . }}
            {{- end }}
            {{- include "bursar.backupArgs" . | indent 12 }}
            - {{ list (include "bursar.backupLocation" .) .Values.restore.name | compact | join "/" | quote }}
          env:
            {{- include "bursar.env" . | indent 12 }}
          envFrom: {{ include "bursar.backupEnvFrom" . }}
          resources: {{ toJson .Values.nodes.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/bursar}
            - {name: key, mountPath: /etc/bursar/restore, readOnly: true}
            {{- include "bursar.backupMounts" . | indent 12 }}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: data-{{ $name }}-0}}
        - {name: key, secret: {secretName: {{ quote .Values.restore.keySecret }}, defaultMode: 288}}
        {{- include "bursar.backupVolumes" . | indent 8 }}
{{- end }}
