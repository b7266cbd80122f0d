// Starts Kubernetes in the namespaces that kubernetes-node.sh creates, then writes `ready.json`. Fixed ports are safe here,
// because the network is private.
import { mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { freePort } from '../../free-port.ts'
import { Processes } from '../processes.ts'
import type { Launch } from '../server.ts'
import { NODE_ADDRESS, relay } from './kubernetes-node.ts'
import { kubectl, startControlPlane } from './kubernetes.ts'

const POD_RANGE = '203.0.113.0/24'
const VOLUMES = 64

const [home = '', dir = '', portText] = process.argv.slice(2)
const port = Number(portText)
const processes = new Processes(dir)
const launch: Launch = {
  home,
  dir,
  port,
  target: null,
  members: 1,
  processes,
  freePort: () => freePort().then((other) => (other === port ? freePort() : other)),
}
const socket = `${dir}/containerd.sock`

// `ended` never rejects.
void processes.ended.then((message) => {
  console.error(message)
  return process.exit(1)
})
const details = await startControlPlane(launch, NODE_ADDRESS)
const { bin, kubeconfig } = details
relay(() => connect(port, '127.0.0.1')).listen(`${dir}/api.sock`)
await startContainerd()
await startKubelet()
await startServices()
await createVolumes()
await kubectl(launch, 'wait', '--for=condition=Ready', 'node/node')
renameSync(write('ready.part', details), `${dir}/ready.json`)

/** Writes a file of the server's folder, and returns its path. */
function write(name: string, content: string | object): string {
  writeFileSync(`${dir}/${name}`, typeof content === 'string' ? content : JSON.stringify(content))
  return `${dir}/${name}`
}

async function startContainerd(): Promise<void> {
  const usr = `${home}/debian/usr`
  for (const folder of ['cni', 'bin']) mkdirSync(`${dir}/${folder}`, { recursive: true })
  // The plugin for host ports calls iptables.
  const iptables = `#!/bin/bash
lib=$(echo ${usr}/lib/*-linux-gnu)
LD_LIBRARY_PATH=$lib XTABLES_LIBDIR=$lib/xtables exec ${usr}/sbin/xtables-nft-multi iptables "$@"`
  writeFileSync(`${dir}/bin/iptables`, iptables, { mode: 0o755 })
  process.env['PATH'] = `${dir}/bin:${usr}/bin:${usr}/sbin:${bin}:${process.env['PATH']}`
  write('cni/pods.conflist', {
    cniVersion: '0.4.0',
    name: 'pods',
    plugins: [
      {
        type: 'ptp',
        ipam: { type: 'host-local', subnet: POD_RANGE, routes: [{ dst: '0.0.0.0/0' }] },
      },
      { type: 'portmap', capabilities: { portMappings: true } },
    ],
  })
  const config = `version = 2
root = "${dir}/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt"]
grpc.address = "${socket}"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/busybox:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "${home}/env/lib/cni", conf_dir = "${dir}/cni" }
`
  await processes.serve(`${usr}/bin/containerd`, ['--config', write('containerd.toml', config)], {
    ready: port,
  })
  const ctr = ['--address', socket, '--namespace', 'k8s.io']
  await processes.retry(`${usr}/bin/ctr`, [...ctr, 'images', 'import', `${home}/busybox.tar`])
}

async function startKubelet(): Promise<void> {
  const config = write('kubelet.json', {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    containerRuntimeEndpoint: `unix://${socket}`,
    cgroupDriver: 'cgroupfs',
    failSwapOn: false,
    oomScoreAdj: 0,
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    clusterDNS: [NODE_ADDRESS],
    clusterDomain: 'cluster.local',
    resolvConf: '',
    makeIPTablesUtilChains: false,
    volumePluginDir: `${dir}/flex`,
    evictionHard: { 'memory.available': '0%' },
    imageGCHighThresholdPercent: 100,
  })
  const args = [
    `--kubeconfig=${kubeconfig}`,
    `--root-dir=${dir}/kubelet`,
    `--cert-dir=${dir}/kubelet/pki`,
    `--node-ip=${NODE_ADDRESS}`,
    `--config=${config}`,
  ]
  await processes.serve(`${bin}/kubelet`, args, { ready: 10_250 })
}

/** Starts the scheduler, the proxy for Services, and DNS. */
async function startServices(): Promise<void> {
  const scheduler = [`--kubeconfig=${kubeconfig}`, '--secure-port=0', '--leader-elect=false']
  await processes.serve(`${bin}/kube-scheduler`, scheduler, { ready: port })
  const proxy = [
    `--kubeconfig=${kubeconfig}`,
    '--proxy-mode=nftables',
    `--cluster-cidr=${POD_RANGE}`,
    '--oom-score-adj=0',
    '--conntrack-max-per-core=0',
  ]
  await processes.serve(`${bin}/kube-proxy`, proxy, { ready: 10_256 })
  const corefile = `. {
  errors
  ready 127.0.0.1:8181
  kubernetes cluster.local in-addr.arpa {
    kubeconfig ${kubeconfig} test
    pods insecure
    ttl 30
  }
  loadbalance
}
`
  await processes.serve(`${bin}/coredns`, ['-conf', write('Corefile', corefile)], {
    ready: 'http://127.0.0.1:8181/ready',
  })
}

/** A volume is never reused, so a new claim always gets an empty one. */
async function createVolumes(): Promise<void> {
  const storageClass = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    provisioner: 'kubernetes.io/no-provisioner',
    metadata: {
      name: 'local',
      annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' },
    },
  }
  const anyNode = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] }
  const volumes = Array.from({ length: VOLUMES }, (_, at) => {
    const path = `${dir}/volumes/${at}`
    mkdirSync(path, { recursive: true })
    return {
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name: `local-${at}` },
      spec: {
        storageClassName: 'local',
        capacity: { storage: '100Gi' },
        accessModes: ['ReadWriteOnce'],
        local: { path },
        nodeAffinity: { required: { nodeSelectorTerms: [anyNode] } },
      },
    }
  })
  const list = { apiVersion: 'v1', kind: 'List', items: [storageClass, ...volumes] }
  await kubectl(launch, 'apply', '--server-side', '-f', write('volumes.json', list))
}
