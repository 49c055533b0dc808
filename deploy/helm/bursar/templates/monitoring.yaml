{{- $monitoring := .Values.monitoring }}
{{- if $monitoring.serviceMonitor }}
{{- range $component, $suffix := dict "node" "" "gateway" "-gateway" }}
{{- if or (eq $component "node") (eq $.Values.gateway.mode "standalone") }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "bursar.metadata" (list $ $component $suffix) | nindent 2 }}
    {{- with $monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "bursar.selector" (list $ $component) | nindent 6 }}
  endpoints:
    # Only the headless Services have this port, so each pod is scraped once, ready or not.
    - port: metrics
      scheme: {{ include "bursar.scheme" $ }}
      {{- if and (eq $component "node") $monitoring.existingSecret }}
      authorization:
        credentials: {name: {{ quote $monitoring.existingSecret }}, key: token}
      {{- end }}
      {{- if $.Values.tls.existingSecret }}
      tlsConfig:
        serverName: {{ include "bursar.name" $ }}.{{ $.Release.Namespace }}.svc
        {{- if $.Values.caCertificates }}
        ca: {configMap: {name: {{ include "bursar.name" $ }}-ca, key: ca.pem}}
        {{- end }}
      {{- end }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: bursar{{ $suffix }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- end }}
{{- end }}
{{- if $monitoring.prometheusRule }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "bursar.metadata" (list . "monitoring" "") | nindent 2 }}
    {{- with $monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- $rules := (.Files.Get "alerts.yaml" | fromYaml).groups }}
  groups: {{ required "the chart's alerts.yaml has no rules: it is a symbolic link, so use a checkout that keeps those, or a packaged chart" $rules | toJson }}
{{- end }}
