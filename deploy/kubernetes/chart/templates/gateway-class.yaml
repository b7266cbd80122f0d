{{- if and .Values.controller.enabled (.Capabilities.APIVersions.Has "gateway.networking.k8s.io/v1") }}
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata:
  name: raftway
  labels: {{- include "raftway.labels" (dict "root" . "component" "controller") | nindent 4 }}
spec:
  controllerName: raftway.dev/gateway
{{- end }}
