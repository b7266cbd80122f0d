{{/* The components that run gateways, as JSON: the chart's own gateways, and those of the controller. */}}
{{- define "raftway.gatewayComponents" -}}
{{ list (ternary "gateway" "" .Values.gateways.enabled) (ternary "managed-gateway" "" .Values.controller.enabled) | compact | toJson }}
{{- end }}

{{/*
A Deployment of gateways with its Service, disruption budget and autoscaler, or a DaemonSet. Arguments: root, values, name (also that of
the Secret with the token), group, labels, args, ports (of the container), statusPort, servicePorts, sysctls and discovery.
*/}}
{{- define "raftway.gateways" -}}
{{- $values := .values }}
{{- $isDaemonSet := eq ($values.kind | default "") "DaemonSet" }}
apiVersion: apps/v1
kind: {{ $values.kind | default "Deployment" }}
metadata:
  name: {{ .name }}
  labels: {{- .labels | nindent 4 }}
spec:
  {{- if $isDaemonSet }}
  updateStrategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 1 } }
  {{- else }}
  {{- if not $values.autoscaling.enabled }}
  replicas: {{ $values.replicas }}
  {{- end }}
  # A new gateway is ready before an old one stops.
  strategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } }
  {{- end }}
  selector:
    matchLabels: {{- .labels | nindent 6 }}
  template:
    metadata:
      labels: {{- .labels | nindent 8 }}
      {{- with $values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- if .discovery }}
      serviceAccountName: {{ .root.Release.Name }}-gateway
      {{- else }}
      automountServiceAccountToken: false
      {{- end }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add $values.stopDelaySeconds $values.drainSeconds 10 }}
      securityContext: {{- include "raftway.podSecurityContext" . | nindent 8 }}
        {{- with .sysctls }}
        sysctls: {{- toYaml . | nindent 10 }}
        {{- end }}
      {{- include "raftway.placement" (list .root $values) }}
      {{- if not $isDaemonSet }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- .labels | nindent 14 }}
      {{- end }}
      containers:
        - name: gateway
          image: {{ .root.Values.image }}
          args:
            - gateway
            - start
            - --name=$(POD_NAME)
            - --group={{ .group }}
            - --control={{ include "raftway.control" .root }}
            - --token-file=/etc/raftway/token/token
            - --data-dir=/var/lib/raftway/data
            {{- range .args }}
            - {{ . }}
            {{- end }}
            - --status=0.0.0.0:{{ .statusPort }}
            - --forget-after=3m
            - --stop-delay={{ $values.stopDelaySeconds }}s
            - --drain={{ $values.drainSeconds }}s
            {{- range $root, $_ := $values.files }}
            - --files={{ $root }}=/srv/files/{{ $root }}
            {{- end }}
            {{- range $values.options }}
            - {{ . | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: RAFTWAY_WORKERS, value: {{ $values.workers | quote }} }
            {{- include "raftway.extra" (list .root $values "env" 12) }}
          ports:
            {{- range .ports }}
            - {{ toJson . }}
            {{- end }}
            - { name: status, containerPort: {{ .statusPort }} }
          livenessProbe:
            httpGet: { path: /healthz, port: status }
            initialDelaySeconds: 30
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: status }
            periodSeconds: 1
            timeoutSeconds: 5
          resources: {{- toYaml $values.resources | nindent 12 }}
          securityContext: {{- include "raftway.securityContext" . | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/raftway }
            - { name: tmp, mountPath: /tmp }
            - { name: token, mountPath: /etc/raftway/token, readOnly: true }
            {{- range $root, $_ := $values.files }}
            - { name: files-{{ $root | kebabcase | replace "." "-" }}, mountPath: /srv/files/{{ $root }}, readOnly: true }
            {{- end }}
            {{- include "raftway.extra" (list .root $values "volumeMounts" 12) }}
      volumes:
        # The last config survives a restart of the container. A new pod gets it from a node.
        - name: data
          emptyDir: {}
        - name: tmp
          emptyDir: {}
        - name: token
          secret: { secretName: {{ .name }}, defaultMode: 288 }
        {{- range $root, $volume := $values.files }}
        - name: files-{{ $root | kebabcase | replace "." "-" }}
          {{- toYaml $volume | nindent 10 }}
        {{- end }}
        {{- include "raftway.extra" (list .root $values "volumes" 8) }}
{{- if not $isDaemonSet }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}
  labels: {{- .labels | nindent 4 }}
  {{- with $values.serviceAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $values.service }}
  {{- if and $values.externalTrafficPolicy (ne $values.service "ClusterIP") }}
  externalTrafficPolicy: {{ $values.externalTrafficPolicy }}
  {{- end }}
  selector: {{- .labels | nindent 4 }}
  {{- with .servicePorts }}
  ports: {{- toYaml . | nindent 4 }}
  {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .name }}
  labels: {{- .labels | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- .labels | nindent 6 }}
{{- if $values.autoscaling.enabled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ .name }}
  labels: {{- .labels | nindent 4 }}
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: {{ .name }} }
  minReplicas: {{ $values.replicas }}
  maxReplicas: {{ $values.autoscaling.maxReplicas }}
  metrics:
    - type: Resource
      resource: { name: cpu, target: { type: AverageValue, averageValue: {{ $values.autoscaling.cpu | quote }} } }
{{- end }}
{{- end }}
{{- end }}
