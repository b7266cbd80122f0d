// Goal: a sidecar pays only for the Consumers that may call it. Method: two nodes that are restored from backups, one with a million
// Consumers and one with only the 100 of the group. New sidecars with `key-auth` follow them in turns, and accept each of their keys.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { promisify } from 'node:util'
import { freePort } from '../../free-port.ts'
import { call, Fleet } from '../../processes/processes.ts'
import { percentile, printFigure } from '../figures.ts'
import { BenchServer } from '../proxy/bench-server.ts'
import { keyOf, writeBackup } from './made-backup.ts'

const OWN = 100
const MANY = Number(process.env['BENCH_CONSUMERS'] ?? 1_000_000)
const READY_MS_MAX = 120_000

type Setting = { readonly launcher: string; readonly rounds: number; readonly restMs: number }

/** Prints the private memory of a sidecar in each cluster, and their ratio. `launcher` is that of the bundle. */
export async function measureSidecarMemory({ launcher, rounds, restMs }: Setting): Promise<void> {
  await using stack = new AsyncDisposableStack()
  const nodes: string[] = []
  for (const consumers of [OWN, MANY])
    nodes.push(
      await startNode(
        launcher,
        consumers,
        stack.adopt(new Fleet(), (each) => each.close()),
      ),
    )
  const figures: number[][] = nodes.map(() => [])
  for (let round = 0; round < rounds; round++) {
    await using running = new AsyncDisposableStack()
    const sidecars: BenchServer[] = []
    for (const node of nodes)
      sidecars.push(running.adopt(await startSidecar(launcher, node), (each) => each.close()))
    for (const sidecar of sidecars) await checkKeys(sidecar)
    await pause(restMs)
    for (const [at, sidecar] of sidecars.entries()) figures[at]?.push(sidecar.privateMb())
  }
  const [alone = Number.NaN, crowded = Number.NaN] = figures.map((each) => percentile(each, 0.5))
  const figure = `private memory with ${OWN} of ${MANY} Consumers, MB`
  printFigure({
    bench: 'sidecar',
    figure,
    value: crowded,
    withOnlyItsOwn: alone,
    ratio: crowded / alone,
  })
}

async function startNode(launcher: string, consumers: number, fleet: Fleet): Promise<string> {
  const [file, dataDir] = [join(fleet.dir, 'backup'), join(fleet.dir, 'n1')]
  await writeBackup(file, consumers, (at) => (at < OWN ? 'shop' : 'gold'))
  await promisify(execFile)(launcher, [
    'backup',
    'restore',
    file,
    '--data-dir',
    dataDir,
    '--name',
    'n1',
  ])
  fleet.launcher = launcher
  const peer = `127.0.0.1:${await freePort()}`
  const node = fleet.addNode({
    apiPort: await freePort(),
    peer,
    dataDir,
    options: ['--log-level', 'warn'],
  })
  node.start()
  await node.ready(READY_MS_MAX)
  const routes = [{ path: '/' }, { path: '/ready', plugins: { 'key-auth': false } }]
  const plugins = { 'key-auth': {}, reply: { status: 200 } }
  for (const api of ['shop', 'gold'])
    await call(`${node.url}/v1/plans/${api}`, 'PUT', { spec: { access: [{ api }] } })
  await call(`${node.url}/v1/apis/shop`, 'PUT', { spec: { groups: ['shop'], routes, plugins } })
  return node.url
}

function startSidecar(launcher: string, node: string): Promise<BenchServer> {
  const options = `--group shop --workers 1 --data-dir data --log-level error --status 127.0.0.1:0 --control ${node}`
  return BenchServer.start('sidecar', 0, '/ready', ({ port }) => [
    launcher,
    ...`gateway start --name gw${port} --http 127.0.0.1:${port} ${options}`.split(' '),
  ])
}

/** Throws unless the sidecar accepts its own keys, and refuses the next one. */
async function checkKeys({ port }: BenchServer): Promise<void> {
  for (let at = 0; at <= OWN; at++) {
    const response = await fetch(`http://127.0.0.1:${port}/`, {
      headers: { 'x-api-key': keyOf(at) },
    })
    await response.bytes()
    if (response.status !== (at < OWN ? 200 : 401))
      throw new Error(`key ${at} got ${response.status}`)
  }
}
