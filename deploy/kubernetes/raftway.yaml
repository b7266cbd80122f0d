# Made by render.sh from chart/: change that. For the namespace raftway; docs/operate/kubernetes.md says how to begin.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: raftway-nodes
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: node
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: raftway
      app.kubernetes.io/instance: raftway
      app.kubernetes.io/component: node
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: raftway
              app.kubernetes.io/instance: raftway
              app.kubernetes.io/component: node
      ports: [{ port: peer }, { port: api }]
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: raftway
              app.kubernetes.io/instance: raftway
              app.kubernetes.io/component: gateway
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: raftway
              app.kubernetes.io/instance: raftway
              app.kubernetes.io/component: managed-gateway
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: raftway
              app.kubernetes.io/instance: raftway
              app.kubernetes.io/component: controller
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: raftway
              app.kubernetes.io/instance: raftway
              app.kubernetes.io/component: setup
        # Sidecars and other gateways, in any namespace.
        - namespaceSelector: {}
          podSelector:
            matchLabels: { raftway.dev/gateway: 'true' }
        # Pods that administer or measure the cluster, in any namespace.
        - namespaceSelector: {}
          podSelector:
            matchLabels: { raftway.dev/admin: 'true' }
      ports: [{ port: api }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: raftway-gateway
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: gateway
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: raftway
      app.kubernetes.io/instance: raftway
      app.kubernetes.io/component: gateway
  policyTypes: [Ingress]
  ingress:
    # Listeners and Streams may use any port that is not reserved.
    - ports:
        - { port: 1, endPort: 8080 }
        - { port: 8082, endPort: 65535 }
    # The kubelet's probes need no rule.
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels: { raftway.dev/admin: 'true' }
      ports: [{ port: status }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: raftway-managed-gateway
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: managed-gateway
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: raftway
      app.kubernetes.io/instance: raftway
      app.kubernetes.io/component: managed-gateway
  policyTypes: [Ingress]
  ingress:
    # Listeners and Streams may use any port that is not reserved.
    - ports:
        - { port: 1, endPort: 18999 }
        - { port: 19002, endPort: 65535 }
    # The kubelet's probes need no rule.
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels: { raftway.dev/admin: 'true' }
      ports: [{ port: status }]

---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raftway-gateway
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: gateway
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: raftway
      app.kubernetes.io/instance: raftway
      app.kubernetes.io/component: gateway

---
# One node at a time, so that a majority stays.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raftway
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: node
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: raftway
      app.kubernetes.io/instance: raftway
      app.kubernetes.io/component: node
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: raftway-controller
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: controller
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: raftway-gateway
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: gateway
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: raftway-node
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: node
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: raftway-setup
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: setup
---
# What the controller creates for each Gateway and IngressClass. It fills in the name, the group and the ports of the Service.
apiVersion: v1
kind: ConfigMap
metadata:
  name: raftway-controller
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: controller
data:
  gateway.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: __NAME__
      labels:
        app.kubernetes.io/name: raftway
        app.kubernetes.io/instance: raftway
        app.kubernetes.io/component: managed-gateway
        raftway.dev/deployment: __NAME__
    spec:
      replicas: 2
      # A new gateway is ready before an old one stops.
      strategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } }
      selector:
        matchLabels:
          app.kubernetes.io/name: raftway
          app.kubernetes.io/instance: raftway
          app.kubernetes.io/component: managed-gateway
          raftway.dev/deployment: __NAME__
      template:
        metadata:
          labels:
            app.kubernetes.io/name: raftway
            app.kubernetes.io/instance: raftway
            app.kubernetes.io/component: managed-gateway
            raftway.dev/deployment: __NAME__
        spec:
          serviceAccountName: raftway-gateway
          enableServiceLinks: false
          terminationGracePeriodSeconds: 50
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            seccompProfile: { type: RuntimeDefault }
            sysctls:
              - name: net.ipv4.ip_unprivileged_port_start
                value: "0"
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: raftway
                  app.kubernetes.io/instance: raftway
                  app.kubernetes.io/component: managed-gateway
                  raftway.dev/deployment: __NAME__
          containers:
            - name: gateway
              image: raftway:0.1.0
              args:
                - gateway
                - start
                - --name=$(POD_NAME)
                - --group=__GROUP__
                - --control=https://raftway-0.raftway-nodes.raftway.svc:7400,https://raftway-1.raftway-nodes.raftway.svc:7400,https://raftway-2.raftway-nodes.raftway.svc:7400,https://raftway-3.raftway-nodes.raftway.svc:7400,https://raftway-4.raftway-nodes.raftway.svc:7400
                - --token-file=/etc/raftway/token/token
                - --data-dir=/var/lib/raftway/data
                - --http=127.0.0.1:19000
                - --listener-ports=1-18999,19002-65535
                - --stream-ports=1-18999,19002-65535
                - --stream-host=0.0.0.0
                - --status=0.0.0.0:19001
                - --forget-after=3m
                - --stop-delay=10s
                - --drain=30s
              env:
                - name: POD_NAME
                  valueFrom: { fieldRef: { fieldPath: metadata.name } }
                - { name: RAFTWAY_WORKERS, value: "1" }
              ports:
                - { name: status, containerPort: 19001 }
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
              resources:
                limits:
                  memory: 1Gi
                requests:
                  cpu: 100m
                  memory: 128Mi
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: data, mountPath: /var/lib/raftway }
                - { name: tmp, mountPath: /tmp }
                - { name: token, mountPath: /etc/raftway/token, readOnly: true }
          volumes:
            # The last config survives a restart of the container. A new pod gets it from a node.
            - name: data
              emptyDir: {}
            - name: tmp
              emptyDir: {}
            - name: token
              secret: { secretName: __NAME__, defaultMode: 288 }
    ---
    apiVersion: v1
    kind: Service
    metadata:
      name: __NAME__
      labels:
        app.kubernetes.io/name: raftway
        app.kubernetes.io/instance: raftway
        app.kubernetes.io/component: managed-gateway
        raftway.dev/deployment: __NAME__
    spec:
      type: LoadBalancer
      selector:
        app.kubernetes.io/name: raftway
        app.kubernetes.io/instance: raftway
        app.kubernetes.io/component: managed-gateway
        raftway.dev/deployment: __NAME__
    ---
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata:
      name: __NAME__
      labels:
        app.kubernetes.io/name: raftway
        app.kubernetes.io/instance: raftway
        app.kubernetes.io/component: managed-gateway
        raftway.dev/deployment: __NAME__
    spec:
      maxUnavailable: 1
      selector:
        matchLabels:
          app.kubernetes.io/name: raftway
          app.kubernetes.io/instance: raftway
          app.kubernetes.io/component: managed-gateway
          raftway.dev/deployment: __NAME__
---
# The number of nodes that form a new cluster. Nodes with data ignore it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: raftway-nodes
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: node
data:
  founders: "3"
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: raftway-scripts
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: node
data:
  leave.js: |
    // Runs before a node stops. If the StatefulSet has shrunk, the node leaves the cluster, so that the others need fewer votes. When in
    // doubt, it stays a member: a restart, a lost connection or a deleted StatefulSet removes no member.
    const { execFileSync } = require('node:child_process')
    const { once } = require('node:events')
    const { existsSync, readFileSync } = require('node:fs')
    const { get } = require('node:https')
    const { setTimeout: sleep } = require('node:timers/promises')
    
    const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount'
    const ADMIN_TOKEN = '/etc/raftway/admin/token'
    // Leaves time for a last attempt and for the node to stop, within terminationGracePeriodSeconds.
    const RETRY_MS_MAX = 60_000
    
    const { POD_NAME, NAMESPACE, KUBERNETES_SERVICE_HOST, KUBERNETES_SERVICE_PORT } = process.env
    const SET = POD_NAME.replace(/-\d+$/, '')
    
    // A failure ends this program with its message, which the kubelet logs.
    void leaveWithRetries()
    
    // Nodes leave at the same time, and the cluster accepts one membership change at a time.
    async function leaveWithRetries() {
      for (;;) {
        try {
          return await leaveIfShrunk()
        } catch (error) {
          if (performance.now() > RETRY_MS_MAX) throw error
          console.error(`${error.message}; retrying`)
          await sleep(500 + 1_000 * Math.random())
        }
      }
    }
    
    async function leaveIfShrunk() {
      const replicas = await readReplicas()
      // 0 is a pause: all nodes stay members.
      const isSurplus = (name) =>
        replicas > 0 && name.startsWith(`${SET}-`) && Number(name.slice(SET.length + 1)) >= replicas
      if (!isSurplus(POD_NAME)) return
      if (!existsSync(ADMIN_TOKEN)) throw new Error(`${POD_NAME} needs the Secret ${SET}-admin to leave`)
      const { members } = JSON.parse(cluster('members', '--output', 'json'))
      // A pod that is down runs no hook. Its member must go first, while this node still contributes its vote.
      for (const { name, healthy } of members)
        if (isSurplus(name) && name !== POD_NAME && healthy === false) cluster('remove', name)
      if (members.some(({ name }) => name === POD_NAME)) cluster('remove', POD_NAME)
    }
    
    /** Returns 0 if the StatefulSet is being deleted. */
    async function readReplicas() {
      const request = get({
        host: KUBERNETES_SERVICE_HOST,
        port: KUBERNETES_SERVICE_PORT,
        path: `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/${SET}`,
        ca: readFileSync(`${ACCOUNT}/ca.crt`),
        headers: { authorization: `Bearer ${readFileSync(`${ACCOUNT}/token`, 'utf8').trim()}` },
        signal: AbortSignal.timeout(5_000),
      })
      const [response] = await once(request, 'response')
      const text = (await response.toArray()).join('')
      // `helm uninstall` deletes the ServiceAccount and its Role before this hook runs.
      if ([401, 403, 404].includes(response.statusCode)) return 0
      if (response.statusCode !== 200) throw new Error(`the StatefulSet cannot be read: ${text}`)
      const { metadata, spec } = JSON.parse(text)
      return metadata.deletionTimestamp === undefined ? spec.replicas : 0
    }
    
    function cluster(...words) {
      const options = ['--control', 'https://127.0.0.1:7400', '--token-file', ADMIN_TOKEN]
      const command = ['/usr/bin/raftway', 'cluster', ...words, ...options]
      return execFileSync(process.execPath, command, { encoding: 'utf8', timeout: 15_000 })
    }
  setup.js: |
    // Creates the Secrets that are missing, and registers their tokens in the cluster. It never changes a Secret and never prints a token,
    // and it is safe to run again after a failure at any step.
    const { execFileSync } = require('node:child_process')
    const { createHmac, hash, randomBytes } = require('node:crypto')
    const { once } = require('node:events')
    const { readFileSync } = require('node:fs')
    const { request } = require('node:https')
    const { setTimeout: sleep } = require('node:timers/promises')
    
    const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount'
    // Then the container fails, and Kubernetes restarts it.
    const WAIT_MS_MAX = 600_000
    
    const { RELEASE, NAMESPACE, GATEWAY_GROUP, CONTROLLER } = process.env
    
    main().catch((error) => {
      console.error(error.message)
      process.exitCode = 1
    })
    
    async function main() {
      const isInstalled = (await readSecret('admin', 'token')) !== null
      // New ones would not match the data on the volumes.
      const unlessInstalled = (name, create) => () => {
        if (!isInstalled) return create()
        throw new Error(`the Secret ${RELEASE}-${name} is missing, but ${RELEASE}-admin exists: restore it from your backup`)
      }
      await ensureSecret('seal', 'key', unlessInstalled('seal', () => randomBytes(32).toString('base64')))
      const createFounding = () => raftway(['token', 'create', '--role', 'node', '--founding'])
      const founding = await ensureSecret('founding', 'token', unlessInstalled('founding', createFounding))
      const [, seed, fingerprint] = /^rwf_founding\.(.+)\.(.+)$/.exec(founding) ?? []
      if (seed === undefined) throw new Error(`the Secret ${RELEASE}-founding does not contain a founding token`)
      // The nodes derive the same secret (--derive-admin-token).
      const secret = createHmac('sha256', seed).update('raftway bootstrap token').digest('base64url')
      process.env.RAFTWAY_TOKEN = await ensureSecret('admin', 'token', () => `rwt_bootstrap.${secret}.${fingerprint}`)
      const cluster = { fingerprint, tokens: await waitForTokens() }
      if (GATEWAY_GROUP !== undefined)
        await ensureToken('gateway', { role: 'gateway', names: [`${RELEASE}-gateway-*`], groups: [GATEWAY_GROUP] }, cluster)
      if (CONTROLLER === 'true') await ensureToken('controller', { role: 'admin' }, cluster)
      console.log('all Secrets exist')
    }
    
    /** Lists the Tokens as soon as the nodes have formed a cluster. */
    async function waitForTokens() {
      for (;;) {
        try {
          return JSON.parse(raftway(['token', 'list', '--output', 'json'])).items
        } catch (error) {
          if (performance.now() > WAIT_MS_MAX) throw error
          console.log(`waiting for the nodes: ${error.message}`)
          await sleep(1_000)
        }
      }
    }
    
    /** A new token is registered before its Secret exists, so that no pod starts with an invalid token. */
    async function ensureToken(component, rights, { fingerprint, tokens }) {
      const prefix = `chart-${component}-`
      const register = (name, secret) => {
        const spec = { ...rights, hash: hash('sha256', secret), description: `in the Secret ${NAMESPACE}/${RELEASE}-${component}` }
        const labels = { 'raftway.dev/managed-by': 'chart' }
        raftway(['apply', '--access', '-f', '-'], JSON.stringify({ kind: 'Token', name, labels, spec }))
        tokens.push({ name, ...rights })
      }
      const token = await ensureSecret(component, 'token', () => {
        // The name of a revoked token cannot be used again.
        const [name, secret] = [prefix + randomBytes(4).toString('hex'), randomBytes(32).toString('base64url')]
        register(name, secret)
        return `rw${rights.role === 'gateway' ? 'j' : 't'}_${name}.${secret}.${fingerprint}`
      })
      const [name, secret] = token.slice('rwt_'.length).split('.')
      // Any other token was created by the operator.
      if (!name.startsWith(prefix)) return
      const known = tokens.find((each) => each.name === name)
      // All volumes were lost, or the group has changed.
      if (known === undefined || String(known.groups) !== String(rights.groups)) register(name, secret)
    }
    
    /** Returns the value in a Secret. If the Secret is missing, creates it with the result of `create`. */
    async function ensureSecret(suffix, key, create) {
      const found = await readSecret(suffix, key)
      if (found !== null) return found
      const labels = { 'app.kubernetes.io/name': 'raftway', 'app.kubernetes.io/instance': RELEASE }
      const secret = { metadata: { name: `${RELEASE}-${suffix}`, labels }, stringData: { [key]: create() } }
      await callSecrets('POST', '', secret)
      console.log(`created the Secret ${secret.metadata.name}`)
      return secret.stringData[key]
    }
    
    async function readSecret(suffix, key) {
      const secret = await callSecrets('GET', `/${RELEASE}-${suffix}`)
      if (secret === null) return null
      if (secret.data?.[key] === undefined) throw new Error(`the Secret ${RELEASE}-${suffix} has no key "${key}"`)
      return Buffer.from(secret.data[key], 'base64').toString().trim()
    }
    
    /** Returns null if a GET finds nothing. */
    async function callSecrets(method, path, body) {
      const token = readFileSync(`${ACCOUNT}/token`, 'utf8').trim()
      const call = request({
        method,
        host: process.env.KUBERNETES_SERVICE_HOST,
        port: process.env.KUBERNETES_SERVICE_PORT,
        path: `/api/v1/namespaces/${NAMESPACE}/secrets${path}`,
        ca: readFileSync(`${ACCOUNT}/ca.crt`),
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
        // An idle connection may be closed unnoticed while a command blocks this process.
        agent: false,
        signal: AbortSignal.timeout(30_000),
      })
      const [response] = await once(call.end(JSON.stringify(body)), 'response')
      const text = (await response.toArray()).join('')
      if (method === 'GET' && response.statusCode === 404) return null
      if (response.statusCode >= 300) throw new Error(`${method} secrets${path}: ${text}`)
      return JSON.parse(text)
    }
    
    function raftway(words, input = '') {
      const options = { input, encoding: 'utf8', stdio: 'pipe', timeout: 120_000, maxBuffer: Infinity }
      return execFileSync(process.execPath, ['/usr/bin/raftway', ...words], options).trim()
    }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: routeplugins.raftway.dev
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: controller
  # Deleting the definition would delete every RoutePlugins in the cluster.
  annotations: { helm.sh/resource-policy: keep }
spec:
  group: raftway.dev
  scope: Namespaced
  names: { kind: RoutePlugins, listKind: RoutePluginsList, plural: routeplugins, singular: routeplugin }
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: { status: {} }
      additionalPrinterColumns:
        - { name: Accepted, type: string, jsonPath: '.status.conditions[?(@.type=="Accepted")].status' }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
      schema:
        openAPIV3Schema:
          description: Raftway plugins for the routes that refer to this object.
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [plugins]
              properties:
                plugins:
                  description: The options of each plugin, by its name. The controller validates them, and reports errors in the status.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
            status:
              type: object
              properties:
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: { type: string }
                      status: { type: string }
                      reason: { type: string }
                      message: { type: string }
                      observedGeneration: { type: integer, format: int64 }
                      lastTransitionTime: { type: string, format: date-time }

---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: raftway:raftway:controller
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: controller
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
# Gateways find the pods of a Service themselves.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: raftway:raftway:gateway
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: gateway
rules:
  - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: raftway:raftway:controller
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: controller
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "raftway:raftway:controller" }
subjects:
  - { kind: ServiceAccount, name: raftway-controller, namespace: "raftway" }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: raftway:raftway:gateway
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: gateway
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "raftway:raftway:gateway" }
subjects:
  - { kind: ServiceAccount, name: raftway-gateway, namespace: "raftway" }

---
# The controller creates objects only in its own namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: raftway-controller
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: controller
rules:
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [raftway-controller], verbs: [get, update] }
  - { apiGroups: [apps], resources: [deployments], verbs: [list, watch, create, patch, delete] }
  - { apiGroups: [''], resources: [services, secrets], verbs: [get, create, patch] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [create, patch] }
  - { apiGroups: [autoscaling], resources: [horizontalpodautoscalers], verbs: [create, patch] }
---
# A node that stops asks how many there should be.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: raftway-node
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: node
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [raftway]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: raftway-setup
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: setup
rules:
  - { apiGroups: [''], resources: [secrets], verbs: [create] }
  - apiGroups: ['']
    resources: [secrets]
    resourceNames:
      - raftway-seal
      - raftway-founding
      - raftway-admin
      - raftway-gateway
      - raftway-controller
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: raftway-controller
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: controller
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: raftway-controller }
subjects:
  - { kind: ServiceAccount, name: raftway-controller }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: raftway-node
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: node
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: raftway-node }
subjects:
  - { kind: ServiceAccount, name: raftway-node }

---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: raftway-setup
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: setup
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: raftway-setup }
subjects:
  - { kind: ServiceAccount, name: raftway-setup }

---
apiVersion: v1
kind: Service
metadata:
  name: raftway-gateway
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: gateway
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: gateway
  ports:
    - name: http
      port: 80
      targetPort: http
    - name: https
      port: 443
      targetPort: https
---
# Each node gets a DNS name of its own, before it is ready: nodes must find each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: raftway-nodes
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: node
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: node
  ports:
    - { name: api, port: 7400 }
    - { name: peer, port: 7401 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: raftway-controller
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: controller
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: raftway
      app.kubernetes.io/instance: raftway
      app.kubernetes.io/component: controller
  template:
    metadata:
      labels:
        app.kubernetes.io/name: raftway
        app.kubernetes.io/instance: raftway
        app.kubernetes.io/component: controller
      annotations:
        # A new template restarts the controller.
        raftway.dev/gateway-template: "7ad97a028ea07b8e7736c6d1956e5badf69d219cda9a330ef34704adb072e03f"
    spec:
      serviceAccountName: raftway-controller
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: controller
          image: raftway:0.1.0
          args:
            - controller
            - --control=https://raftway-0.raftway-nodes.raftway.svc:7400,https://raftway-1.raftway-nodes.raftway.svc:7400,https://raftway-2.raftway-nodes.raftway.svc:7400,https://raftway-3.raftway-nodes.raftway.svc:7400,https://raftway-4.raftway-nodes.raftway.svc:7400
            - --token-file=/etc/raftway/token/token
            - --namespace=$(NAMESPACE)
            - --gateway-template=/etc/raftway/template/gateway.yaml
            - --status=0.0.0.0:8081
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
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
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 50m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            - { name: token, mountPath: /etc/raftway/token, readOnly: true }
            - { name: template, mountPath: /etc/raftway/template, readOnly: true }
      volumes:
        - name: tmp
          emptyDir: {}
        - name: token
          secret: { secretName: raftway-controller, defaultMode: 288 }
        - name: template
          configMap: { name: raftway-controller }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: raftway-gateway
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: gateway
spec:
  replicas: 2
  # A new gateway is ready before an old one stops.
  strategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } }
  selector:
    matchLabels:
      app.kubernetes.io/name: raftway
      app.kubernetes.io/instance: raftway
      app.kubernetes.io/component: gateway
  template:
    metadata:
      labels:
        app.kubernetes.io/name: raftway
        app.kubernetes.io/instance: raftway
        app.kubernetes.io/component: gateway
    spec:
      serviceAccountName: raftway-gateway
      enableServiceLinks: false
      terminationGracePeriodSeconds: 50
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: raftway
              app.kubernetes.io/instance: raftway
              app.kubernetes.io/component: gateway
      containers:
        - name: gateway
          image: raftway:0.1.0
          args:
            - gateway
            - start
            - --name=$(POD_NAME)
            - --group=default
            - --control=https://raftway-0.raftway-nodes.raftway.svc:7400,https://raftway-1.raftway-nodes.raftway.svc:7400,https://raftway-2.raftway-nodes.raftway.svc:7400,https://raftway-3.raftway-nodes.raftway.svc:7400,https://raftway-4.raftway-nodes.raftway.svc:7400
            - --token-file=/etc/raftway/token/token
            - --data-dir=/var/lib/raftway/data
            - --http=0.0.0.0:8080
            - --https=0.0.0.0:8443
            - --status=0.0.0.0:8081
            - --forget-after=3m
            - --stop-delay=10s
            - --drain=30s
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: RAFTWAY_WORKERS, value: "1" }
          ports:
            - {"containerPort":8080,"name":"http"}
            - {"containerPort":8443,"name":"https"}
            - { name: status, containerPort: 8081 }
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
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/raftway }
            - { name: tmp, mountPath: /tmp }
            - { name: token, mountPath: /etc/raftway/token, readOnly: true }
      volumes:
        # The last config survives a restart of the container. A new pod gets it from a node.
        - name: data
          emptyDir: {}
        - name: tmp
          emptyDir: {}
        - name: token
          secret: { secretName: raftway-gateway, defaultMode: 288 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raftway
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: node
spec:
  serviceName: raftway-nodes
  replicas: 3
  # A new cluster forms when all of its nodes see each other. Updates still go one by one.
  podManagementPolicy: Parallel
  # Scaling never deletes data. A node that has left sets its old data aside when it returns (--rejoin).
  persistentVolumeClaimRetentionPolicy: { whenScaled: Retain, whenDeleted: Retain }
  selector:
    matchLabels:
      app.kubernetes.io/name: raftway
      app.kubernetes.io/instance: raftway
      app.kubernetes.io/component: node
  template:
    metadata:
      labels:
        app.kubernetes.io/name: raftway
        app.kubernetes.io/instance: raftway
        app.kubernetes.io/component: node
    spec:
      enableServiceLinks: false
      serviceAccountName: raftway-node
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: raftway
              app.kubernetes.io/instance: raftway
              app.kubernetes.io/component: node
      containers:
        - name: node
          image: raftway:0.1.0
          args:
            - server
            - start
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/raftway/data
            - --api=0.0.0.0:7400
            - --peer=0.0.0.0:7401
            - --advertise-api=https://$(POD_NAME).raftway-nodes.$(NAMESPACE).svc:7400
            - --advertise-peer=$(POD_NAME).raftway-nodes.$(NAMESPACE).svc:7401
            - --join=raftway-nodes.$(NAMESPACE).svc:7401
            - --expect=$(FOUNDERS)
            - --rejoin
            - --join-token=@/etc/raftway/founding/token
            - --derive-admin-token
            - --open-metrics
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # The count must not be in this template: a change would restart the remaining nodes while others leave.
            - name: FOUNDERS
              valueFrom: { configMapKeyRef: { name: raftway-nodes, key: founders } }
            - name: RAFTWAY_ANALYTICS
              value: "on"
            - name: RAFTWAY_ANALYTICS_SIZE
              value: "5GiB"
            - name: RAFTWAY_SEAL_KEY
              valueFrom: { secretKeyRef: { name: raftway-seal, key: key } }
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
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 100m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/raftway }
            - { name: tmp, mountPath: /tmp }
            - { name: scripts, mountPath: /etc/raftway/scripts, readOnly: true }
            - { name: founding, mountPath: /etc/raftway/founding, readOnly: true }
            - { name: admin, mountPath: /etc/raftway/admin, readOnly: true }
      volumes:
        - name: tmp
          emptyDir: {}
        - name: scripts
          configMap: { name: raftway-scripts }
        - name: founding
          secret: { secretName: raftway-founding, defaultMode: 288 }
        # Lets nodes leave the cluster when the StatefulSet shrinks.
        - name: admin
          secret: { secretName: raftway-admin, defaultMode: 288, optional: true }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
---
# Creates the Secrets that are missing, so no rendered manifest contains one. It is not a hook, because the other pods wait for it.
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so each release has a new one.
  name: raftway-setup-48f9a863
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: setup
spec:
  backoffLimit: 20
  template:
    metadata:
      labels:
        app.kubernetes.io/name: raftway
        app.kubernetes.io/instance: raftway
        app.kubernetes.io/component: setup
    spec:
      restartPolicy: OnFailure
      serviceAccountName: raftway-setup
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: setup
          image: raftway:0.1.0
          command: [/usr/lib/raftway/bin/node, /etc/raftway/scripts/setup.js]
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: RELEASE, value: "raftway" }
            - { name: RAFTWAY_CONTROL, value: "https://raftway-0.raftway-nodes.raftway.svc:7400,https://raftway-1.raftway-nodes.raftway.svc:7400,https://raftway-2.raftway-nodes.raftway.svc:7400,https://raftway-3.raftway-nodes.raftway.svc:7400,https://raftway-4.raftway-nodes.raftway.svc:7400" }
            - { name: GATEWAY_GROUP, value: "default" }
            - { name: CONTROLLER, value: "true" }
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: scripts, mountPath: /etc/raftway/scripts, readOnly: true }
      volumes:
        - name: scripts
          configMap: { name: raftway-scripts }
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata:
  name: raftway
  labels:
    app.kubernetes.io/name: raftway
    app.kubernetes.io/instance: raftway
    app.kubernetes.io/component: controller
spec:
  controller: raftway.dev/ingress
