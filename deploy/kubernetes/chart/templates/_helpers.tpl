{{- define "raftway.labels" -}}
app.kubernetes.io/name: raftway
app.kubernetes.io/instance: {{ .root.Release.Name }}
app.kubernetes.io/component: {{ .component }}
{{- end }}

{{- define "raftway.securityContext" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: { drop: [ALL] }
{{- end }}

{{- define "raftway.podSecurityContext" -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
seccompProfile: { type: RuntimeDefault }
{{- end }}

{{/*
The API of each node, under the name in its certificate. The list always has five nodes, so that scaling restarts no
gateway. Gateways skip names that do not resolve.
*/}}
{{- define "raftway.control" -}}
{{- $urls := list }}
{{- range until 5 }}
{{- $urls = append $urls (printf "https://%s-%d.%s-nodes.%s.svc:7400" $.Release.Name . $.Release.Name $.Release.Namespace) }}
{{- end }}
{{- join "," $urls }}
{{- end }}

{{/* The key that encrypts Secrets. Without it, nodes refuse Secrets and Certificates. */}}
{{- define "raftway.sealKey" -}}
- name: RAFTWAY_SEAL_KEY
  valueFrom: { secretKeyRef: { name: {{ .Release.Name }}-seal, key: key, optional: true } }
{{- end }}
