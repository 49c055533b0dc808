{{- $name := include "bursar.name" . }}
{{- if not .Values.existingSecret }}
---
# Kept by an uninstall, as the volumes are: their credentials cannot be read without the master key.
apiVersion: v1
kind: Secret
metadata:
  {{- include "bursar.metadata" (list . "identity" "") | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep, argocd.argoproj.io/sync-options: 'Prune=false,Delete=false'}
data:
  {{- with lookup "v1" "Secret" .Release.Namespace $name }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  master-key: {{ randBytes 32 | quote }}
  gossip-key: {{ randBytes 32 | b64enc | quote }}
  {{- range list "root" "gateway" "backup" }}
  {{ . }}-token: {{ print "bt_" (randAlphaNum 43) | b64enc | quote }}
  {{- end }}
  {{- end }}
{{- end }}
{{- if not .Values.peerTLS.existingSecret }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  {{- include "bursar.metadata" (list . "identity" "-peer") | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep, argocd.argoproj.io/sync-options: 'Prune=false,Delete=false'}
data:
  {{- with lookup "v1" "Secret" .Release.Namespace (print $name "-peer") }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  {{- /* One certificate names five nodes, so that the cluster can grow. The authority's key is not kept. */}}
  {{- $names := list }}
  {{- range until 5 }}{{ $names = append $names (printf "%s-%d" $name .) }}{{ end }}
  {{- $ca := genCAWithKey "Bursar peers" 3650 (genPrivateKey "ecdsa") }}
  {{- $cert := genSignedCertWithKey $name nil $names 3650 $ca (genPrivateKey "ecdsa") }}
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $cert.Cert }}
  tls.key: {{ b64enc $cert.Key }}
  {{- end }}
{{- end }}
