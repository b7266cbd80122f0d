{{- define "raftway.setupPod" -}}
{{- $name := .Release.Name }}
  template:
    metadata:
      labels: {{- include "raftway.labels" (dict "root" . "component" "setup") | nindent 8 }}
    spec:
      restartPolicy: OnFailure
      serviceAccountName: {{ $name }}-setup
      enableServiceLinks: false
      securityContext: {{- include "raftway.podSecurityContext" . | nindent 8 }}
      {{- include "raftway.placement" (list . (omit .Values.nodes "affinity")) }}
      containers:
        - name: setup
          image: {{ .Values.image }}
          command: [/usr/lib/raftway/bin/node, /etc/raftway/scripts/setup.js]
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: RELEASE, value: {{ $name | quote }} }
            - { name: RAFTWAY_CONTROL, value: {{ include "raftway.control" . | quote }} }
            {{- if .Values.gateways.enabled }}
            - { name: GATEWAY_GROUP, value: {{ .Values.gateways.group | quote }} }
            {{- end }}
            - { name: CONTROLLER, value: {{ .Values.controller.enabled | quote }} }
            {{- include "raftway.extra" (list . dict "env" 12) }}
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext: {{- include "raftway.securityContext" . | nindent 12 }}
          volumeMounts:
            - { name: scripts, mountPath: /etc/raftway/scripts, readOnly: true }
            {{- include "raftway.extra" (list . dict "volumeMounts" 12) }}
      volumes:
        - name: scripts
          configMap: { name: {{ $name }}-scripts }
        {{- include "raftway.extra" (list . dict "volumes" 8) }}
{{- end }}

{{- if .Values.nodes.replicas }}
{{- $name := printf "%s-setup" .Release.Name }}
{{- $labels := include "raftway.labels" (dict "root" . "component" "setup") }}
{{- $pod := include "raftway.setupPod" . }}
# Creates the Secrets that are missing, so no rendered manifest contains one. It is not a hook, because the other pods wait for it.
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so each release has a new one.
  name: {{ $name }}-{{ print .Release.Revision $labels $pod | sha256sum | trunc 8 }}
  labels: {{- $labels | nindent 4 }}
spec:
  backoffLimit: 20
  {{- $pod }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
rules:
  - { apiGroups: [''], resources: [secrets], verbs: [create] }
  - apiGroups: ['']
    resources: [secrets]
    resourceNames:
      {{- range list "seal" "founding" "admin" "gateway" "controller" }}
      - {{ $.Release.Name }}-{{ . }}
      {{- end }}
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }} }
{{- end }}
