import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { createServer, type ServerResponse } from 'node:http'
import { type AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach } from 'vitest'
import { WebSocketServer } from 'ws'
import { raftway } from '../cli/terminal.ts'
import { until } from '../kit/until.ts'
import { isGone } from './command.ts'
import { Fleet, type Process } from './processes.ts'

/** The processes of the running test. */
export let fleet: Fleet
/** The target of the running test. */
export let target: Awaited<ReturnType<typeof startTarget>>
/** The processes that reloads have started. */
const successors: number[] = []

/** Creates both for each test of the calling file. */
export function prepareReloads(): void {
  beforeEach(async () => {
    fleet = new Fleet()
    target = await startTarget()
  })

  afterEach(async () => {
    for (const pid of successors.splice(0)) if (!isGone(pid)) process.kill(pid, 'SIGKILL')
    target.close()
    await fleet.close()
  })
}

/** Serves an event stream at /events, an echoing WebSocket, and a collector of records at /records. */
async function startTarget() {
  const streams: ServerResponse[] = []
  const collector = { isUp: true, text: '' }
  const server = createServer((incoming, response) => {
    if (incoming.url?.startsWith('/events') === true) {
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: first\n\n')
      streams.push(response)
    } else if (incoming.url === '/records') {
      void text(incoming).then((body) => {
        if (collector.isUp) collector.text += body
        return response.writeHead(collector.isUp ? 200 : 503).end()
      })
    } else response.end('ok')
  })
  new WebSocketServer({ server }).on('connection', (socket) =>
    socket.on('message', (data) => socket.send(data)),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const endStreams = () => streams.splice(0).map((stream) => stream.end('data: last\n\n'))
  return { address, collector, endStreams, close: () => server.close().closeAllConnections() }
}

/** An API for the target. */
export function shop(spec: object = {}): object {
  const upstream = { targets: [{ url: `http://${target.address}` }], timeouts: { idle: '10m' } }
  return { kind: 'Api', name: 'shop', spec: { routes: [{ path: '/' }], upstream, ...spec } }
}

/** Formats definitions as a file. */
export const yaml = (definitions: readonly object[]) =>
  definitions.map((each) => JSON.stringify(each)).join('\n---\n')

/** Starts a gateway without nodes. */
export async function standalone(definitions: readonly object[], options: readonly string[] = []) {
  const dir = join(fleet.dir, 'definitions')
  await mkdir(dir)
  await writeFile(join(dir, 'all.yaml'), yaml(definitions))
  return started(await fleet.gateway(['--definitions', dir, ...options]))
}

/** Waits until a gateway listens. */
export async function started<T extends Process>(gateway: T): Promise<T> {
  await gateway.ready()
  await until('the start is complete', () => gateway.output.includes('"listening"'))
  return gateway
}

/** Runs `raftway gateway reload`. */
export function tryReload({ dataDir }: Pick<Process, 'dataDir'>) {
  return raftway(['gateway', 'reload', '--data-dir', dataDir, '-o', 'json'])
}

/** Returns the id of the new process. */
export async function reload(gateway: Process): Promise<number> {
  const { exit, out, said } = await tryReload(gateway)
  if (exit !== 0) throw new Error(`${said}\n${gateway.output}`)
  const { pid } = JSON.parse(out) as { pid: number }
  successors.push(pid)
  return pid
}

/** Runs a command against the first node. Throws if it fails. */
export async function admin(line: string, stdin = ''): Promise<string> {
  const env = { RAFTWAY_CONTROL: fleet.nodes[0]?.url ?? '' }
  const { exit, out, said } = await raftway(line.split(' '), { env, stdin })
  if (exit !== 0) throw new Error(said)
  return out
}
