import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { conda, type Step } from '../../install/recipe.ts'
import { createCertificate, type Launch, type Server } from '../server.ts'

const VERSION = '1.34.3'
const GATEWAY_API_VERSION = '1.7.1'
const SERVICE_RANGE = '198.51.100.0/24'
/** The names by which pods reach the API server. */
const NAMES = [
  'IP:198.51.100.1',
  'IP:192.0.2.1',
  'DNS:kubernetes.default.svc',
  'DNS:kubernetes.default.svc.cluster.local',
]

// Go downloads the module even if it is too old to compile it. Only the custom resource definitions are used.
const GATEWAY_API = `
archive=$(go mod download -json sigs.k8s.io/gateway-api@v${GATEWAY_API_VERSION} | env/bin/jq -r .Zip)
unzip -q "$archive" '*/config/crd/*'
mv sigs.k8s.io/*/config/crd gateway-api
rm -r sigs.k8s.io`

/** The API server, etcd and the controllers. No pod runs. */
export const KUBERNETES: Server = {
  name: 'kubernetes',
  version: VERSION,
  license: 'Apache-2.0',
  about: 'the control plane of Kubernetes, without a node',
  system: ['openssl', 'unzip'],
  steps: controlPlaneSteps(),
  start: (launch) => startControlPlane(launch, null),
}

/** Returns the steps that install the control plane, along with more packages from conda-forge. */
export function controlPlaneSteps(...more: readonly string[]): readonly Step[] {
  const kubernetes = [`kubernetes-server=${VERSION}`, `kubernetes-client=${VERSION}`]
  return [
    conda(...kubernetes, 'kubernetes-helm=4.2.0', 'etcd=3.4.16', 'jq=1', ...more),
    { using: 'go', script: GATEWAY_API },
  ]
}

/** Starts the control plane. Pods reach the API server at `address`; with null, it listens on loopback only. */
export async function startControlPlane(launch: Launch, address: string | null) {
  const { dir, home, port, processes } = launch
  const bin = `${home}/env/bin`
  const [url, trust, accountKey] = [
    `https://127.0.0.1:${port}`,
    `${dir}/certificate.pem`,
    `${dir}/accounts.pem`,
  ]
  if (!existsSync(trust)) {
    await createCertificate(launch, ...NAMES)
    await processes.run('openssl', ['genrsa', '-out', accountKey, 2_048])
    const admin = `${randomBytes(16).toString('hex')},admin,admin,system:masters\n`
    writeFileSync(`${dir}/tokens.csv`, admin, { mode: 0o600 })
  }
  const [token = ''] = readFileSync(`${dir}/tokens.csv`, 'utf8').split(',')
  const kubeconfig = `${dir}/kubeconfig`
  writeFileSync(kubeconfig, kubeconfigOf(url, trust, token), { mode: 0o600 })
  const network =
    address === null
      ? [
          '--bind-address=127.0.0.1',
          '--advertise-address=127.0.0.1',
          '--endpoint-reconciler-type=none',
        ]
      : [`--advertise-address=${address}`, '--kubelet-preferred-address-types=InternalIP']
  const apiServer = [
    ...network,
    `--secure-port=${port}`,
    `--etcd-servers=${await startEtcd(launch)}`,
    `--tls-cert-file=${trust}`,
    `--tls-private-key-file=${dir}/key.pem`,
    `--token-auth-file=${dir}/tokens.csv`,
    '--authorization-mode=RBAC',
    `--service-account-key-file=${accountKey}`,
    `--service-account-signing-key-file=${accountKey}`,
    '--service-account-issuer=https://kubernetes.default.svc.cluster.local',
    `--service-cluster-ip-range=${SERVICE_RANGE}`,
    '--shutdown-watch-termination-grace-period=1s',
  ]
  await processes.serve(`${bin}/kube-apiserver`, apiServer, { ready: port })
  await kubectl(launch, 'get', '--raw', '/readyz')
  const controllers = [
    `--kubeconfig=${kubeconfig}`,
    '--secure-port=0',
    '--leader-elect=false',
    `--service-account-private-key-file=${accountKey}`,
    `--root-ca-file=${trust}`,
    `--flex-volume-plugin-dir=${dir}/flex`,
  ]
  await processes.serve(`${bin}/kube-controller-manager`, controllers, { ready: port })
  // No pod can be created until this account exists.
  await kubectl(launch, 'get', 'serviceaccount', 'default')
  return { url, token, trust, kubeconfig, bin, gatewayApi: `${home}/gateway-api` }
}

/** Repeats a kubectl command until it succeeds. */
export function kubectl(
  { dir, home, processes }: Launch,
  ...args: readonly string[]
): Promise<void> {
  const options = [`--kubeconfig=${dir}/kubeconfig`, `--cache-dir=${dir}/cache`]
  return processes.retry(`${home}/env/bin/kubectl`, [...options, ...args])
}

async function startEtcd({ dir, freePort, home, processes }: Launch): Promise<string> {
  const url = `http://127.0.0.1:${await freePort()}`
  const args = [
    `--data-dir=${dir}/etcd`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=http://127.0.0.1:${await freePort()}`,
    '--unsafe-no-fsync',
    '--experimental-watch-progress-notify-interval=5s',
  ]
  await processes.serve(`${home}/env/bin/etcd`, args, { ready: `${url}/health` })
  return url
}

function kubeconfigOf(server: string, trust: string, token: string): string {
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'test',
    clusters: [{ name: 'test', cluster: { server, 'certificate-authority': trust } }],
    users: [{ name: 'admin', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
  })
}
