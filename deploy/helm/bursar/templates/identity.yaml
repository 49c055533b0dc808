apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "bursar.metadata" (list . "identity" "") | nindent 2 }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
automountServiceAccountToken: false
{{- with .Values.caCertificates }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "bursar.metadata" (list $ "identity" "-ca") | nindent 2 }}
data:
  ca.pem: {{ quote . }}
{{- end }}
