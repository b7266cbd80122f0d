// Goal: a gateway that started once starts again with the same options, and serves. Method: each gateway is a process of
// its own, because what a process has loaded before can hide a failure.
// @module-tag processes
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { raftway } from '../cli/terminal.ts'
import { startCluster, type Cluster } from '../nodes/cluster.ts'
import { eventually } from '../kit/until.ts'
import { call, Fleet } from './processes.ts'

const PLUGINS = join(import.meta.dirname, '../../examples/plugins')
/** Options that make a gateway load other code, or keep other files. DIR is the test's directory. */
const OPTIONS = [
  '--label zone=a',
  '--https 127.0.0.1:0 --seal-key DIR/seal.key',
  `--plugins ${PLUGINS}`,
  '--share-port',
  '--access-log DIR/access.log --access-log-max-size 1MiB',
  '--otlp https://127.0.0.1:9',
  '--redis rediss://127.0.0.1:9',
  '--metrics off --cache-disk-mib 0 --records-disk-mib 0 --http2 off',
  '--stream-ports 5000-5999 --trusted-proxies 10.0.0.0/8 --proxy-protocol accept',
]

let fleet: Fleet
let cluster: Cluster

async function admin(line: string, stdin = ''): Promise<string> {
  const env = { RAFTWAY_CONTROL: cluster.url(0), RAFTWAY_TOKEN: cluster.adminToken }
  const { exit, out, said } = await raftway(line.split(' '), { env, stdin })
  if (exit !== 0) throw new Error(said)
  return out.trim()
}

beforeAll(async () => {
  fleet = new Fleet()
  cluster = await startCluster(1, { tls: 'on', auth: 'on' })
  await writeFile(join(fleet.dir, 'seal.key'), 'ab'.repeat(32), { mode: 0o600 })
  const upstream = { targets: [{ url: await fleet.target('shop') }] }
  const spec = { routes: [{ path: '/' }], upstream }
  await admin('apply -f -', JSON.stringify({ kind: 'Api', name: 'shop', spec }))
})

afterAll(async () => {
  await fleet.close()
  await cluster.close()
})

/** Starts a gateway twice. Returns for each start the target that it reached and its exit code, or else its output. */
async function startTwice(options: readonly string[]): Promise<unknown> {
  const token = await admin(`token create --role gateway --name t${fleet.gateways.length}`)
  const gateway = await fleet.gateway(['--control', cluster.url(0), '--token', token, ...options])
  const serve = async (): Promise<unknown> => {
    const outcome = await eventually('a connection to the node, or the exit', async () => {
      if (!gateway.isRunning) return gateway.output
      const { controlPlane } = (await call(`${gateway.url}/status`)).body
      const { target } = (await call(gateway.traffic)).body
      return (controlPlane as { connected: boolean }).connected ? target : null
    })
    return [outcome, await gateway.kill('SIGTERM')]
  }
  const first = await serve()
  gateway.start()
  return { first, second: await serve() }
}

const SERVED = { first: ['shop', 0], second: ['shop', 0] }

test('a gateway restarts with --ca', { tags: 'smoke' }, async () => {
  const ca = join(cluster.node(0).dataDir, 'tls', 'authority.crt')
  expect(await startTwice(['--ca', ca])).toEqual(SERVED)
})

test.each(OPTIONS)('a gateway restarts with %s', async (options) => {
  expect(await startTwice(options.replaceAll('DIR', fleet.dir).split(' '))).toEqual(SERVED)
})
