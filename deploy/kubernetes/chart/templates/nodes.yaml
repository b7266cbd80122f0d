{{- $name := .Release.Name }}
{{- $labels := include "raftway.labels" (dict "root" . "component" "node") }}
# Each node gets a DNS name of its own, before it is ready: nodes must find each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- $labels | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- $labels | nindent 4 }}
  ports:
    - { name: api, port: 7400 }
    - { name: peer, port: 7401 }
---
# The number of nodes that form a new cluster. Nodes with data ignore it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-nodes
  labels: {{- $labels | nindent 4 }}
data:
  founders: {{ max 1 .Values.nodes.replicas | quote }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.nodes.replicas }}
  # A new cluster forms when all of its nodes see each other. Updates still go one by one.
  podManagementPolicy: Parallel
  # Scaling never deletes data. A node that has left sets its old data aside when it returns (--rejoin).
  persistentVolumeClaimRetentionPolicy: { whenScaled: Retain, whenDeleted: Retain }
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
      {{- with .Values.nodes.secretStores }}
      annotations:
        raftway.dev/secret-stores: {{ toJson . | quote }}
      {{- end }}
    spec:
      enableServiceLinks: false
      serviceAccountName: {{ $name }}-node
      terminationGracePeriodSeconds: 90
      securityContext: {{- include "raftway.podSecurityContext" . | nindent 8 }}
      {{- include "raftway.placement" (list . .Values.nodes) }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- $labels | nindent 14 }}
      containers:
        - name: node
          image: {{ .Values.image }}
          args:
            - server
            - start
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/raftway/data
            - --api=0.0.0.0:7400
            - --peer=0.0.0.0:7401
            - --advertise-api=https://$(POD_NAME).{{ $name }}-nodes.$(NAMESPACE).svc:7400
            - --advertise-peer=$(POD_NAME).{{ $name }}-nodes.$(NAMESPACE).svc:7401
            - --join={{ $name }}-nodes.$(NAMESPACE).svc:7401
            - --expect=$(FOUNDERS)
            - --rejoin
            - --join-token=@/etc/raftway/founding/token
            - --derive-admin-token
            - --open-metrics
            {{- if .Values.nodes.secretStores }}
            - --secret-stores=/etc/raftway/stores/stores.yaml
            {{- end }}
            {{- range .Values.nodes.options }}
            - {{ . | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # The count must not be in this template: a change would restart the remaining nodes while others leave.
            - name: FOUNDERS
              valueFrom: { configMapKeyRef: { name: {{ $name }}-nodes, key: founders } }
            - name: RAFTWAY_ANALYTICS
              value: {{ ternary "on" "off" .Values.nodes.analytics | quote }}
            - name: RAFTWAY_ANALYTICS_SIZE
              value: {{ .Values.nodes.analyticsSize | quote }}
            - name: RAFTWAY_SEAL_KEY
              valueFrom: { secretKeyRef: { name: {{ $name }}-seal, key: key } }
            {{- include "raftway.extra" (list . .Values.nodes "env" 12) }}
          ports:
            - { name: api, containerPort: 7400 }
            - { name: peer, containerPort: 7401 }
          # After a long time away, a node first copies what it has missed. That is no reason to restart it.
          livenessProbe:
            httpGet: { path: /healthz, port: api, scheme: HTTPS }
            initialDelaySeconds: 30
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: api, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec: { command: [/usr/lib/raftway/bin/node, /etc/raftway/scripts/leave.js] }
          resources: {{- toYaml .Values.nodes.resources | nindent 12 }}
          securityContext: {{- include "raftway.securityContext" . | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/raftway }
            - { name: tmp, mountPath: /tmp }
            - { name: scripts, mountPath: /etc/raftway/scripts, readOnly: true }
            - { name: founding, mountPath: /etc/raftway/founding, readOnly: true }
            - { name: admin, mountPath: /etc/raftway/admin, readOnly: true }
            {{- if .Values.nodes.secretStores }}
            - { name: stores, mountPath: /etc/raftway/stores, readOnly: true }
            {{- end }}
            {{- include "raftway.extra" (list . .Values.nodes "volumeMounts" 12) }}
      volumes:
        {{- if .Values.nodes.secretStores }}
        # An annotation, so that a change restarts the nodes.
        - name: stores
          downwardAPI:
            items: [{ path: stores.yaml, fieldRef: { fieldPath: "metadata.annotations['raftway.dev/secret-stores']" } }]
        {{- end }}
        {{- include "raftway.extra" (list . .Values.nodes "volumes" 8) }}
        - name: tmp
          emptyDir: {}
        - name: scripts
          configMap: { name: {{ $name }}-scripts }
        - name: founding
          secret: { secretName: {{ $name }}-founding, defaultMode: 288 }
        # Lets nodes leave the cluster when the StatefulSet shrinks.
        - name: admin
          secret: { secretName: {{ $name }}-admin, defaultMode: 288, optional: true }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.nodes.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: { requests: { storage: {{ .Values.nodes.storage }} } }
---
# One node at a time, so that a majority stays.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $labels | nindent 6 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-scripts
  labels: {{- $labels | nindent 4 }}
data:
  leave.js: | {{- .Files.Get "files/leave.js" | trim | nindent 4 }}
  setup.js: | {{- .Files.Get "files/setup.js" | trim | nindent 4 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-node
  labels: {{- $labels | nindent 4 }}
---
# A node that stops asks how many there should be.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-node
  labels: {{- $labels | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $name }}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-node
  labels: {{- $labels | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-node }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}-node }
