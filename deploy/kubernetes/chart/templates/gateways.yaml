{{- $name := printf "%s-gateway" .Release.Name }}
{{- $labels := include "raftway.labels" (dict "root" . "component" "gateway") }}
{{- $isDaemonSet := eq .Values.gateways.kind "DaemonSet" }}
{{- $stopSeconds := add .Values.gateways.stopDelaySeconds .Values.gateways.drainSeconds }}
apiVersion: apps/v1
kind: {{ .Values.gateways.kind }}
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  {{- if $isDaemonSet }}
  updateStrategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 1 } }
  {{- else }}
  replicas: {{ .Values.gateways.replicas }}
  # A new gateway is ready before an old one stops.
  strategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } }
  {{- end }}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add $stopSeconds 10 }}
      securityContext: {{- include "raftway.podSecurityContext" . | nindent 8 }}
      containers:
        - name: gateway
          image: {{ .Values.image }}
          args:
            - gateway
            - start
            - --name=$(POD_NAME)
            - --group={{ .Values.gateways.group }}
            - --control={{ include "raftway.control" . }}
            - --token-file=/etc/raftway/token/token
            - --data-dir=/var/lib/raftway/data
            - --http=0.0.0.0:8080
            - --status=0.0.0.0:8081
            - --forget-after=3m
            - --stop-delay={{ .Values.gateways.stopDelaySeconds }}s
            - --drain-ms={{ mul .Values.gateways.drainSeconds 1000 }}
            {{- range $root, $_ := .Values.gateways.files }}
            - --files={{ $root }}=/srv/files/{{ $root }}
            {{- end }}
            {{- range .Values.gateways.options }}
            - {{ . | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          ports:
            - name: http
              containerPort: 8080
              {{- if $isDaemonSet }}
              hostPort: {{ .Values.gateways.hostPort }}
              {{- end }}
            - { name: status, containerPort: 8081 }
          livenessProbe:
            httpGet: { path: /healthz, port: status }
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: status }
            periodSeconds: 2
            timeoutSeconds: 5
          resources: {{- toYaml .Values.gateways.resources | nindent 12 }}
          securityContext: {{- include "raftway.securityContext" . | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/raftway }
            - { name: tmp, mountPath: /tmp }
            - { name: token, mountPath: /etc/raftway/token, readOnly: true }
            {{- range $root, $_ := .Values.gateways.files }}
            - { name: files-{{ $root | kebabcase | replace "." "-" }}, mountPath: /srv/files/{{ $root }}, readOnly: true }
            {{- end }}
      volumes:
        # The last config survives a restart of the container. A new pod gets it from a node.
        - name: data
          emptyDir: {}
        - name: tmp
          emptyDir: {}
        - name: token
          secret: { secretName: {{ $name }}, defaultMode: 288 }
        {{- range $root, $volume := .Values.gateways.files }}
        - name: files-{{ $root | kebabcase | replace "." "-" }}
          {{- toYaml $volume | nindent 10 }}
        {{- end }}
{{- if not $isDaemonSet }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  type: {{ .Values.gateways.service }}
  selector: {{- $labels | nindent 4 }}
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $labels | nindent 6 }}
{{- end }}
