{{- if .Values.serviceMonitor }}
{{- range $component := include "raftway.gatewayComponents" . | fromJsonArray }}
{{- $gateway := include "raftway.labels" (dict "root" $ "component" $component) }}
# Apart from the Service for traffic, which may be open to the world.
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ $component }}-status
  labels: {{- $gateway | nindent 4 }}
spec:
  clusterIP: None
  selector: {{- $gateway | nindent 4 }}
  ports:
    - { name: status, port: 8081, targetPort: status }
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $.Release.Name }}-{{ $component }}
  labels: {{- $gateway | nindent 4 }}
spec:
  selector:
    matchLabels: {{- $gateway | nindent 6 }}
  endpoints:
    - port: status
---
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{- include "raftway.labels" (dict "root" . "component" "node") | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "raftway.labels" (dict "root" . "component" "node") | nindent 6 }}
  endpoints:
    - port: api
      scheme: https
      # The certificate names the node, not the address of the pod.
      tlsConfig: { insecureSkipVerify: true }
{{- end }}
