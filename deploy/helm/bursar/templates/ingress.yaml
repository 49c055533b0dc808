{{- if .Values.ingress.enabled }}
{{- $name := include "bursar.name" . }}
{{- $console := (urlParse .Values.publicURL).hostname }}
{{- $gateway := (urlParse .Values.gatewayURL).hostname }}
{{- if and $console (eq $console $gateway) }}
{{- fail "ingress.enabled routes by host: give publicURL and gatewayURL different ones" }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "bursar.metadata" (list . "ingress" "") | nindent 2 }}
  annotations: {{ toJson .Values.ingress.annotations }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with .Values.ingress.tlsSecret }}
  tls:
    - {secretName: {{ quote . }}, hosts: {{ list $console $gateway | toJson }}}
  {{- end }}
  rules:
    - host: {{ quote $console }}
      http:
        paths:
          # Metrics are for the inside. An Ingress cannot deny a path, so this one goes where it is unknown.
          - {path: /metrics, pathType: Prefix, backend: {service: {name: {{ $name }}-gateway, port: {name: gateway}}}}
          - {path: /, pathType: Prefix, backend: {service: {name: {{ $name }}, port: {name: admin}}}}
    - host: {{ quote $gateway }}
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: {{ $name }}-gateway, port: {name: gateway}}}}
{{- end }}
