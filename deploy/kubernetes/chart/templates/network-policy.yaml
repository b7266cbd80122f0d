{{- if .Values.networkPolicy }}
{{- $labels := include "raftway.labels" (dict "root" . "component" "node") }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{- $labels | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- $labels | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- $labels | nindent 14 }}
      ports: [{ port: peer }, { port: api }]
    - from:
        {{- range list "gateway" "managed-gateway" "controller" "setup" }}
        - podSelector:
            matchLabels: {{- include "raftway.labels" (dict "root" $ "component" .) | nindent 14 }}
        {{- end }}
        # Sidecars and other gateways, in any namespace.
        - namespaceSelector: {}
          podSelector:
            matchLabels: { raftway.dev/gateway: 'true' }
        # Pods that administer or measure the cluster, in any namespace.
        - namespaceSelector: {}
          podSelector:
            matchLabels: { raftway.dev/admin: 'true' }
      ports: [{ port: api }]
{{- range $component := include "raftway.gatewayComponents" . | fromJsonArray }}
{{- $labels := include "raftway.labels" (dict "root" $ "component" $component) }}
{{- $isOwn := eq $component "gateway" }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}-{{ $component }}
  labels: {{- $labels | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- $labels | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Listeners and Streams may use any port that is not reserved.
    - ports:
        - { port: 1, endPort: {{ ternary 8080 18999 $isOwn }} }
        - { port: {{ ternary 8082 19002 $isOwn }}, endPort: 65535 }
    # The kubelet's probes need no rule.
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels: { raftway.dev/admin: 'true' }
      ports: [{ port: status }]
{{- end }}
{{- end }}
