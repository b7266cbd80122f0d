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

{{/* The name of an object without a namespace. Arguments: the root, and a suffix. */}}
{{- define "raftway.clusterName" -}}
{{ (first .).Release.Name }}:{{ (first .).Release.Namespace }}:{{ last . }}
{{- end }}

{{/* The fields of a pod that select its machine and pull its image. Arguments: the root, and the values of the component. */}}
{{- define "raftway.placement" -}}
{{- $fields := merge (dict "imagePullSecrets" (first .).Values.imagePullSecrets) (pick (last .) "nodeSelector" "tolerations" "affinity" "priorityClassName") }}
{{- range $field, $value := $fields }}
{{- if $value }}
{{- dict $field $value | toYaml | nindent 6 }}
{{- end }}
{{- end }}
{{- end }}

{{/* The items of a list for all pods, then those of one component. Arguments: the root, its values, the list's name, the indent. */}}
{{- define "raftway.extra" -}}
{{- $list := index . 2 }}
{{- $items := concat (get (first .).Values $list | default list) (get (index . 1) $list | default list) }}
{{- if $items }}
{{- toYaml $items | nindent (last .) }}
{{- end }}
{{- end }}
