{{- $name := include "bursar.name" . }}
{{- $nodes := .Values.nodes }}
{{- $embedded := eq .Values.gateway.mode "embedded" }}
{{- $scheme := include "bursar.scheme" . | upper }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "bursar.metadata" (list . "node" "") | nindent 2 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ ternary 0 $nodes.replicas .Values.restore.enabled }}
  # No node is ready before a majority runs.
  podManagementPolicy: Parallel
  # Longer than DNS is cached. With Parallel, many versions of Kubernetes do not wait for it in an update.
  minReadySeconds: 35
  selector:
    matchLabels:
      {{- include "bursar.selector" (list . "node") | nindent 6 }}
  template:
    metadata:
      {{- include "bursar.podMetadata" (list . "node" $nodes) | nindent 6 }}
    spec:
      {{- include "bursar.pod" . | nindent 6 }}
      {{- include "bursar.placement" (list . "node" $nodes) | nindent 6 }}
      {{- /* --stop-timeout includes the delay. Cut streams take 15 s to record, and 15 s are spare. */}}
      terminationGracePeriodSeconds: {{ add $nodes.stopTimeoutSeconds (ternary .Values.gateway.drainTimeoutSeconds 0 $embedded) 30 }}
      containers:
        - name: bursar
          {{- include "bursar.container" . | nindent 10 }}
          args:
            - serve
            - --node-id=$(POD_NAME)
            - --data-dir=/var/lib/bursar/node
            - --http-addr=:7070
            - --admin-addr=:7080
            - --peer-addr=[$(POD_IP)]:7090
            - --gossip-addr=[$(POD_IP)]:7091
            - --bootstrap-expect={{ $nodes.replicas }}
            {{- range until (int $nodes.replicas) }}
            - --join={{ include "bursar.nodeHost" (list $ .) }}:7091
            {{- end }}
            - --replace-after={{ int $nodes.replaceAfterSeconds }}s
            - --tls-ca=/etc/bursar/peer/ca.crt
            - --tls-cert=/etc/bursar/peer/tls.crt
            - --tls-key=/etc/bursar/peer/tls.key
            - --stop-delay={{ $nodes.stopDelaySeconds }}s
            - --stop-timeout={{ $nodes.stopTimeoutSeconds }}s
            - {{ print "--gateway-url=" (include "bursar.gatewayURL" .) | quote }}
            {{- with .Values.publicURL }}
            - {{ print "--public-url=" . | quote }}
            {{- end }}
            {{- range $flag, $value := dict "archive" .Values.archive.url "s3-region" .Values.archive.region "s3-endpoint" .Values.archive.endpoint }}
            {{- with $value }}
            - {{ print "--" $flag "=" . | quote }}
            {{- end }}
            {{- end }}
            {{- if .Values.setupLink }}
            - --setup-link
            {{- end }}
            {{- include "bursar.serverArgs" . | nindent 12 }}
            {{- if $embedded }}
            {{- include "bursar.gatewayArgs" . | nindent 12 }}
            {{- end }}
            {{- range $nodes.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            {{- include "bursar.secretEnv" (list . "BURSAR_GOSSIP_KEY" "gossip-key") | nindent 12 }}
            {{- include "bursar.secretEnv" (list . "BURSAR_ROOT_TOKEN" "root-token") | nindent 12 }}
            {{- include "bursar.secretEnv" (list . "BURSAR_FIRST_SERVICE_TOKEN" "gateway-token") | nindent 12 }}
            {{- include "bursar.secretEnv" (list . "BURSAR_FIRST_BACKUP_TOKEN" "backup-token") | nindent 12 }}
            {{- include "bursar.env" . | indent 12 }}
          envFrom: {{ toJson .Values.envFrom }}
          ports:
            {{- if $embedded }}
            - {name: gateway, containerPort: 7060}
            {{- end }}
            - {name: data, containerPort: 7070}
            - {name: admin, containerPort: 7080}
            - {name: peer, containerPort: 7090}
            - {name: gossip, containerPort: 7091}
            - {name: gossip-udp, containerPort: 7091, protocol: UDP}
          # Reading a large state takes minutes.
          startupProbe:
            httpGet: {path: /healthz, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 900
          # Never /readyz: a restart does not bring a quorum back.
          livenessProbe:
            httpGet: {path: /healthz, port: admin, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            # A gateway that fails open stays ready without a quorum.
            httpGet: {path: /readyz, port: {{ ternary "gateway" "data" $embedded }}, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{ toJson $nodes.resources }}
          volumeMounts:
            {{- include "bursar.serverMounts" . | nindent 12 }}
            - {name: peer, mountPath: /etc/bursar/peer, readOnly: true}
      volumes:
        {{- include "bursar.serverVolumes" . | nindent 8 }}
        - {name: peer, secret: {secretName: {{ .Values.peerTLS.existingSecret | default (print $name "-peer") | quote }}, defaultMode: 288}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        {{- include "bursar.claim" $nodes.storage | nindent 8 }}
---
{{ include "bursar.disruptionBudget" (list . "node" "") }}
