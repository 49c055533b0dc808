{{- /* What the schema cannot say. This file renders nothing. */}}
{{- $name := include "bursar.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $running := lookup "apps/v1" "StatefulSet" $namespace $name }}

{{- with .Values.nodes }}
{{- if ge (int .stopDelaySeconds) (int .stopTimeoutSeconds) }}
{{- fail "nodes.stopDelaySeconds is part of nodes.stopTimeoutSeconds: make it the smaller one" }}
{{- end }}
{{- if and $running (not .allowScaleDown) }}
{{- if gt (int $running.spec.replicas) (int .replicas) }}
{{- fail "nodes.replicas is lower than before, which can cost the quorum: run `bursar cluster remove` for the last nodes, then set nodes.allowScaleDown" }}
{{- end }}
{{- end }}
{{- end }}

{{- if not (or .Values.existingSecret (lookup "v1" "Secret" $namespace $name)) }}
{{- if or .Values.restore.enabled $running (lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-0" $name)) }}
{{- fail (printf "the Secret %s is missing, and existing data needs its master key and tokens: put it back, or set existingSecret" $name) }}
{{- end }}
{{- end }}

{{- if and .Values.ingress.enabled (not (and .Values.publicURL .Values.gatewayURL)) }}
{{- fail "ingress.enabled takes its hosts from publicURL and gatewayURL: set both" }}
{{- end }}

{{- with .Values.backup }}
{{- if and (or .enabled $.Values.restore.enabled) (eq (empty .s3.url) (empty .existingClaim)) }}
{{- fail "backups need one location: set either backup.s3.url or backup.existingClaim" }}
{{- end }}
{{- if and .enabled (not .encryptTo) }}
{{- fail "backup.encryptTo is empty: give the public key that `bursar backups keygen` prints" }}
{{- end }}
{{- end }}

{{- if .Values.restore.enabled }}
{{- if not .Values.restore.keySecret }}
{{- fail "restore.keySecret is empty: name a Secret that has the private key as backup.key" }}
{{- end }}
{{- range list "region" "endpoint" }}
{{- if and $.Values.archive.url (get $.Values.backup.s3 .) (not (get $.Values.archive .)) }}
{{- fail (printf "the restore would look for the archive at backup.s3.%s: set archive.%s too" . .) }}
{{- end }}
{{- end }}
{{- range untilStep 1 5 1 }}
{{- if lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-%d" $name .) }}
{{- fail (printf "restore.enabled makes a new cluster, and the old one's volume data-%s-%d exists: uninstall it and delete its volumes, or use another namespace" $name .) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Without an API server, lookup finds nothing, so each rendering would replace the keys. With one, even an empty list has fields. */}}
{{- $generatesSecrets := not (and .Values.existingSecret .Values.peerTLS.existingSecret) }}
{{- if and $generatesSecrets (not .Values.printNewSecrets) }}
{{- if not (lookup "v1" "Secret" $namespace "") }}
{{- fail "This rendering cannot see the cluster's Secrets, so it would replace the master key and the nodes' certificate. Set existingSecret and peerTLS.existingSecret, as \"The chart's secrets\" in docs/operations.md shows. For a preview, use --dry-run=server." }}
{{- end }}
{{- end }}
