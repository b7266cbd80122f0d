{{- $values := .Values.controller }}
{{- if $values.enabled }}
{{- $name := printf "%s-controller" .Release.Name }}
{{- $labels := include "raftway.labels" (dict "root" . "component" "controller") }}
{{- $role := include "raftway.clusterName" (list . "controller") }}
{{- $ports := "1-18999,19002-65535" }}
{{- $template := include "raftway.gateways" (dict
  "root" .
  "values" $values.gateways
  "name" "__NAME__"
  "group" "__GROUP__"
  "labels" (printf "%s\nraftway.dev/deployment: __NAME__" (include "raftway.labels" (dict "root" . "component" "managed-gateway")))
  "args" (list "--http=127.0.0.1:19000" (print "--listener-ports=" $ports) (print "--stream-ports=" $ports) "--stream-host=0.0.0.0")
  "statusPort" 19001
  "sysctls" (list (dict "name" "net.ipv4.ip_unprivileged_port_start" "value" "0"))
  "discovery" true
) | trim }}
# What the controller creates for each Gateway and IngressClass. It fills in the name, the group and the ports of the Service.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
data:
  gateway.yaml: | {{- $template | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  replicas: {{ $values.replicas }}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
      annotations:
        # A new template restarts the controller.
        raftway.dev/gateway-template: {{ sha256sum $template | quote }}
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      securityContext: {{- include "raftway.podSecurityContext" . | nindent 8 }}
      {{- include "raftway.placement" (list . $values) }}
      containers:
        - name: controller
          image: {{ .Values.image }}
          args:
            - controller
            - --control={{ include "raftway.control" . }}
            - --token-file=/etc/raftway/token/token
            - --namespace=$(NAMESPACE)
            - --gateway-template=/etc/raftway/template/gateway.yaml
            - --status=0.0.0.0:8081
            {{- with $values.addressPool }}
            - {{ print "--address-pool=" (join "," .) | quote }}
            {{- end }}
            {{- range $values.options }}
            - {{ . | quote }}
            {{- end }}
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            {{- include "raftway.extra" (list . $values "env" 12) }}
          ports:
            - { name: status, containerPort: 8081 }
          livenessProbe:
            httpGet: { path: /healthz, port: status }
            initialDelaySeconds: 30
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: status }
            periodSeconds: 2
            timeoutSeconds: 5
          resources: {{- toYaml $values.resources | nindent 12 }}
          securityContext: {{- include "raftway.securityContext" . | nindent 12 }}
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            - { name: token, mountPath: /etc/raftway/token, readOnly: true }
            - { name: template, mountPath: /etc/raftway/template, readOnly: true }
            {{- include "raftway.extra" (list . $values "volumeMounts" 12) }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: token
          secret: { secretName: {{ $name }}, defaultMode: 288 }
        - name: template
          configMap: { name: {{ $name }} }
        {{- include "raftway.extra" (list . $values "volumes" 8) }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}
  labels: {{- $labels | nindent 4 }}
rules:
  - apiGroups: ['']
    resources: [namespaces, services, secrets, configmaps]
    verbs: [list, watch]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [gatewayclasses, gateways, listenersets, httproutes, grpcroutes, tlsroutes, tcproutes, referencegrants, backendtlspolicies]
    verbs: [list, watch]
  - apiGroups: [gateway.networking.k8s.io]
    resources:
      - gatewayclasses/status
      - gateways/status
      - listenersets/status
      - httproutes/status
      - grpcroutes/status
      - tlsroutes/status
      - tcproutes/status
      - backendtlspolicies/status
    verbs: [update]
  - { apiGroups: [networking.k8s.io], resources: [ingressclasses, ingresses], verbs: [list, watch] }
  - { apiGroups: [networking.k8s.io], resources: [ingresses/status], verbs: [update] }
  - { apiGroups: [raftway.dev], resources: [routeplugins], verbs: [list, watch] }
  - { apiGroups: [raftway.dev], resources: [routeplugins/status], verbs: [update] }
  - { apiGroups: ['', events.k8s.io], resources: [events], verbs: [create] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $role }}
  labels: {{- $labels | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role | quote }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }
---
# The controller creates objects only in its own namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
rules:
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [raftway-controller], verbs: [get, update] }
  - { apiGroups: [apps], resources: [deployments], verbs: [list, watch, create, patch, delete] }
  - { apiGroups: [''], resources: [services, secrets], verbs: [get, create, patch] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [create, patch] }
  - { apiGroups: [autoscaling], resources: [horizontalpodautoscalers], verbs: [create, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }} }
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata:
  name: raftway
  labels: {{- $labels | nindent 4 }}
  {{- if or $values.defaultIngressClass $values.defaultCertificate }}
  annotations:
    {{- if $values.defaultIngressClass }}
    ingressclass.kubernetes.io/is-default-class: 'true'
    {{- end }}
    {{- with $values.defaultCertificate }}
    raftway.dev/default-certificate: {{ quote . }}
    {{- end }}
  {{- end }}
spec:
  controller: raftway.dev/ingress
{{- end }}
