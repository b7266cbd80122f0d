# The image that `npm run package -- image` builds, in your registry.
image: raftway:0.1.0
# Such as [{name: registry}].
imagePullSecrets: []

# For every pod. Each component below has the same three lists for its own pods.
env: []
volumes: []
volumeMounts: []

nodes:
  # 1, 3 or 5. With 3, one may be lost; with 5, two. 0 stops all nodes, and keeps their volumes.
  replicas: 3
  storage: 10Gi
  # Default: that of the cluster.
  storageClass: ''
  # Keeps access records, for the console and `raftway traffic stats`.
  analytics: true
  # The part of `storage` that they may use.
  analyticsSize: 5GiB
  # More options of `raftway server start`, such as [--analytics-keep=7d].
  options: []
  # The contents of --secret-stores. The variables and volumes that it refers to go below.
  secretStores: {}
  env: []
  volumes: []
  volumeMounts: []
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ''
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 2Gi }

# Gateways for the definitions that you write with `raftway apply` or in the console.
gateways:
  # Disable them if you use only the Gateway API or Ingress.
  enabled: true
  # Deployment, or DaemonSet for one on each machine, on the machine's own ports.
  kind: Deployment
  # Their gateway group.
  group: default
  # Serves TLS on port 443, with the Certificates of the cluster.
  https: true
  # For a DaemonSet.
  hostPort: 80
  httpsHostPort: 443
  # Lets them list and watch EndpointSlices in all namespaces, for `discover: {kubernetes: …}`.
  discovery: true
  # For a Deployment. With the autoscaler, the minimum.
  replicas: 2
  # `cpu` is the average use per pod that the autoscaler aims for.
  autoscaling: { enabled: false, maxReplicas: 10, cpu: 600m }
  # Threads that serve traffic in each pod. Each can use one core.
  workers: 1
  # Type of the Service in front of a Deployment: ClusterIP, NodePort or LoadBalancer.
  service: ClusterIP
  serviceAnnotations: {}
  # Local preserves the client's address. Ignored for ClusterIP.
  externalTrafficPolicy: ''
  # After SIGTERM, a gateway keeps serving until load balancers have noticed. Then requests have `drainSeconds` to finish.
  stopDelaySeconds: 10
  drainSeconds: 30
  # Volumes for the plugin `files`, by the name of their root, such as {website: {configMap: {name: website}}}.
  files: {}
  # More options of `raftway gateway start`.
  options: []
  env: []
  volumes: []
  volumeMounts: []
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ''
  resources:
    requests: { cpu: 100m, memory: 128Mi }
    limits: { memory: 1Gi }

# Serves the Gateway API and Ingress. Enable it in only one release per Kubernetes cluster.
controller:
  enabled: true
  # One replica is active, and the others stand by.
  replicas: 1
  # The ranges from which a Gateway may request a static address, such as [203.0.113.0/28].
  addressPool: []
  # Also serves each new Ingress that has no class.
  defaultIngressClass: false
  # NAMESPACE/NAME of a TLS Secret, for the hosts of Ingresses that have no certificate.
  defaultCertificate: ''
  # More options of `raftway controller`.
  options: []
  env: []
  volumes: []
  volumeMounts: []
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ''
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 1Gi }
  # The Deployment and Service of each Gateway and IngressClass. The values have the same meaning as in `gateways`.
  gateways:
    replicas: 2
    autoscaling: { enabled: false, maxReplicas: 10, cpu: 600m }
    workers: 1
    # With ClusterIP, the address of a Gateway is the cluster IP.
    service: LoadBalancer
    serviceAnnotations: {}
    externalTrafficPolicy: ''
    stopDelaySeconds: 10
    drainSeconds: 30
    files: {}
    options: []
    env: []
    volumes: []
    volumeMounts: []
    podAnnotations: {}
    nodeSelector: {}
    tolerations: []
    affinity: {}
    priorityClassName: ''
    resources:
      requests: { cpu: 100m, memory: 128Mi }
      limits: { memory: 1Gi }

# Only the chart's pods, and pods with the label raftway.dev/gateway or raftway.dev/admin, may reach the nodes. Only pods with the
# label raftway.dev/admin may reach the status port of a gateway.
networkPolicy: true

# For the Prometheus operator.
serviceMonitor: false
