{{- $standalone := eq .Values.gateway.mode "standalone" }}
apiVersion: v1
kind: Service
metadata:
  {{- include "bursar.metadata" (list . "node" "") | nindent 2 }}
  annotations: {{ toJson .Values.nodes.service.annotations }}
spec:
  {{- include "bursar.serviceType" .Values.nodes.service | nindent 2 }}
  selector:
    {{- include "bursar.selector" (list . "node") | nindent 4 }}
  ports:
    - {name: data, port: 7070, targetPort: data}
    - {name: admin, port: 7080, targetPort: admin}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "bursar.metadata" (list . "gateway" "-gateway") | nindent 2 }}
  annotations: {{ toJson .Values.gateway.service.annotations }}
spec:
  {{- include "bursar.serviceType" .Values.gateway.service | nindent 2 }}
  selector:
    {{- include "bursar.selector" (list . (ternary "gateway" "node" $standalone)) | nindent 4 }}
  ports:
    - {name: gateway, port: 7060, targetPort: gateway}
---
# Names each pod, ready or not: nodes must find each other to become ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "bursar.metadata" (list . "node" "-nodes") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "bursar.selector" (list . "node") | nindent 4 }}
  ports:
    - {name: data, port: 7070, targetPort: data}
    - {name: metrics, port: 7080, targetPort: admin}
    - {name: gossip, port: 7091, targetPort: gossip}
{{- if $standalone }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "bursar.metadata" (list . "gateway" "-gateways") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "bursar.selector" (list . "gateway") | nindent 4 }}
  ports:
    - {name: metrics, port: 7061, targetPort: metrics}
{{- end }}
