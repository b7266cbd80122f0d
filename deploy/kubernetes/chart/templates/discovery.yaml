{{- if or .Values.controller.enabled (and .Values.gateways.enabled .Values.gateways.discovery) }}
{{- $labels := include "raftway.labels" (dict "root" . "component" "gateway") }}
{{- $role := include "raftway.clusterName" (list . "gateway") }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}-gateway
  labels: {{- $labels | nindent 4 }}
---
# Gateways find the pods of a Service themselves.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}
  labels: {{- $labels | nindent 4 }}
rules:
  - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $role }}
  labels: {{- $labels | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role | quote }} }
subjects:
  - { kind: ServiceAccount, name: {{ .Release.Name }}-gateway, namespace: {{ .Release.Namespace | quote }} }
{{- end }}
