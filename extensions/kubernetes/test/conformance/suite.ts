// Prepares a cluster for the official conformance suite of the Gateway API, and runs the suite.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { dirname, join } from 'node:path'
import { MANIFEST } from '#deploy/packages/program.ts'
import { importImage, installChart, type Kubernetes } from '#test/deploy/kubernetes/installation.ts'
import { pathOf } from '#test/programs.ts'

/** The profiles that the report covers. */
export const PROFILES = ['GATEWAY-GRPC', 'GATEWAY-HTTP', 'GATEWAY-TCP', 'GATEWAY-TLS']

const ADDRESS_POOL = '203.0.113.0/25'
const USABLE_ADDRESS = '203.0.113.10'
const UNUSABLE_ADDRESS = '203.0.113.200'

/** About 20 Gateways and 30 backend pods share one machine. */
const SETTINGS = [
  'nodes.replicas=1,nodes.analytics=false,gateways.enabled=false',
  'controller.gateways.stopDelaySeconds=1,controller.gateways.drainSeconds=1',
  `controller.addressPool={${ADDRESS_POOL}}`,
]

/** Imports the images, and installs the Gateway API and the chart. See `installChart` for the options. */
export async function prepareCluster(
  cluster: Kubernetes,
  { settings = [], bundle }: Partial<Parameters<typeof installChart>[1]> = {},
): Promise<void> {
  const { shell, ctr, enter } = cluster
  const home = dirname(pathOf('gateway-api-conformance'))
  await importImage(cluster)
  await shell(`${ctr} images import ${join(home, 'echo-basic.tar')}`)
  await shell(`kubectl apply --server-side -f ${join(home, 'crds')}`)
  await shell('kubectl wait crd --all --for condition=Established --timeout 5m')
  // kube-proxy translates an external address only if it has a route.
  await shell(`${enter} ip route add ${ADDRESS_POOL} dev node`)
  await installChart(cluster, { settings: [...SETTINGS, ...settings], bundle })
}

/** The shell command that runs the suite. The suite reads the supported features from the status of the GatewayClass. */
export function suiteCommand({ enter }: Kubernetes, report: string): string {
  return [
    `${enter} ${pathOf('gateway-api-conformance')} -test.run 'TestConformance$' -test.v`,
    `--gateway-class=raftway --conformance-profiles=${PROFILES.join(',')}`,
    `--usable-address=${USABLE_ADDRESS} --unusable-address=${UNUSABLE_ADDRESS}`,
    `--organization=raftway --project=raftway --version=v${MANIFEST.version}`,
    // The suite requires both, and the project has no public address (RFC 2606).
    `--url=https://none.invalid --contact=none --report-output=${report}`,
  ].join(' ')
}

/** Runs the suite with its output on this process's, and writes `report`. Returns whether every test passed. */
export async function runSuite(
  cluster: Kubernetes,
  report: string,
  signal: AbortSignal,
): Promise<boolean> {
  await cluster.shell('kubectl wait gatewayclass raftway --for condition=Accepted --timeout 5m')
  const line = `${cluster.exports}; exec ${suiteCommand(cluster, report)}`
  const suite = spawn('bash', ['-c', line], { stdio: ['ignore', 'inherit', 'inherit'], signal })
  const [code] = (await once(suite, 'exit')) as [number | null]
  return code === 0
}
