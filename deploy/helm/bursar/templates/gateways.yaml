{{- if eq .Values.gateway.mode "standalone" }}
{{- $gateway := .Values.gateway }}
{{- $scheme := include "bursar.scheme" . }}
# A StatefulSet, because a gateway that crashes records its calls from its journal at the next start.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "bursar.metadata" (list . "gateway" "-gateway") | nindent 2 }}
spec:
  serviceName: {{ include "bursar.name" . }}-gateways
  replicas: {{ ternary 0 $gateway.replicas .Values.restore.enabled }}
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels:
      {{- include "bursar.selector" (list . "gateway") | nindent 6 }}
  template:
    metadata:
      {{- include "bursar.podMetadata" (list . "gateway" $gateway) | nindent 6 }}
    spec:
      {{- include "bursar.pod" . | nindent 6 }}
      {{- include "bursar.placement" (list . "gateway" $gateway) | nindent 6 }}
      {{- /* Cut streams take 15 s to record, and 15 s are spare. */}}
      terminationGracePeriodSeconds: {{ add $gateway.stopDelaySeconds $gateway.drainTimeoutSeconds 30 }}
      containers:
        - name: gateway
          {{- include "bursar.container" . | nindent 10 }}
          args:
            - gateway
            - --data-dir=/var/lib/bursar/gateway
            - --metrics-addr=:7061
            - --stop-delay={{ $gateway.stopDelaySeconds }}s
            {{- range until (int .Values.nodes.replicas) }}
            - --endpoint={{ $scheme }}://{{ include "bursar.nodeHost" (list $ .) }}:7070
            {{- end }}
            {{- /* A rolling update can replace every node before cached DNS has their new addresses. The Service keeps its own. */}}
            - --endpoint={{ $scheme }}://{{ include "bursar.name" . }}.{{ .Release.Namespace }}.svc:7070
            {{- include "bursar.gatewayArgs" . | nindent 12 }}
            {{- include "bursar.serverArgs" . | nindent 12 }}
            {{- range $gateway.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            {{- include "bursar.secretEnv" (list . "BURSAR_TOKEN" "gateway-token") | nindent 12 }}
            {{- include "bursar.env" . | indent 12 }}
          envFrom: {{ toJson .Values.envFrom }}
          ports:
            - {name: gateway, containerPort: 7060}
            - {name: metrics, containerPort: 7061}
          # Not the gateway's port, which is closed while streams drain.
          livenessProbe:
            httpGet: {path: /metrics, port: metrics, scheme: {{ upper $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: gateway, scheme: {{ upper $scheme }}}
            periodSeconds: 2
            # It waits 2 s for nodes that are gone, and must then still say that it fails open.
            timeoutSeconds: 5
          resources: {{ toJson $gateway.resources }}
          volumeMounts:
            {{- include "bursar.serverMounts" . | nindent 12 }}
      volumes:
        {{- include "bursar.serverVolumes" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        {{- include "bursar.claim" $gateway.storage | nindent 8 }}
---
{{ include "bursar.disruptionBudget" (list . "gateway" "-gateway") }}
{{- end }}
