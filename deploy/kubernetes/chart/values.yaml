# The image that `npm run package -- image` makes, in your registry.
image: raftway:0.1.0

nodes:
  # 1, 3 or 5. With 3, one may be lost; with 5, two. 0 stops all nodes, and keeps their volumes.
  replicas: 3
  storage: 10Gi
  # Default: that of the cluster.
  storageClass: ''
  # Keeps access records, for the console and `raftway stats`.
  analytics: true
  # The part of `storage` that they may use.
  analyticsSize: 5GiB
  # More options of `raftway server start`, such as [--analytics-keep=7d].
  options: []
  # The contents of --secret-stores, and the variables and volumes that it refers to.
  secretStores: {}
  env: []
  volumes: []
  volumeMounts: []
  resources:
    requests: { cpu: 250m, memory: 512Mi }
    limits: { memory: 2Gi }

gateways:
  # Deployment, or DaemonSet for one on each machine, on the machine's own port.
  kind: Deployment
  # The gateway group. Their token must allow it: raftway token create --role gateway --groups NAME
  group: default
  # For a Deployment.
  replicas: 2
  # For a DaemonSet.
  hostPort: 80
  # Type of the Service in front of a Deployment.
  service: ClusterIP
  # After SIGTERM, a gateway serves on until load balancers have noticed. Then requests have `drainSeconds` to end.
  stopDelaySeconds: 10
  drainSeconds: 30
  # Volumes for the plugin `files`, by the name of their root, such as {website: {configMap: {name: website}}}.
  files: {}
  # More options of `raftway gateway start`.
  options: []
  resources:
    requests: { cpu: 500m, memory: 256Mi }
    limits: { memory: 1Gi }

# Only these gateways, and pods with the label raftway.dev/gateway or raftway.dev/admin, may reach the nodes.
networkPolicy: true

# For the Prometheus operator.
serviceMonitor: false
