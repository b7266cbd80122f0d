// What it costs when a replica leaves. Three nodes are real. Each replica is a link that reports as a sidecar does, and has no workers.
import { once } from 'node:events'
import { request } from 'node:http'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'
import type { Service } from '../contracts.ts'
import { REPORT_MS } from '#shared/base/bounds.ts'
import { LINK_PROTOCOL } from '#shared/protocols/link-protocol.ts'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { cpuUsOf } from '#test/bench/gateway/observed.ts'
import { until } from '#test/kit/until.ts'
import { call, Fleet } from '#test/processes/processes.ts'

const REPLICAS = 5
/** The next services in the list call each service. */
const CALLERS = 3
/** After their start, nodes send every service once more. */
const SETTLED_MS = 70_000
const PATIENCE_MS = 300_000

const nameAt = (at: number): string => `service-${at}`

class SimulatedReplica {
  readonly group: string
  /** When messages about the mesh have arrived. */
  heardAtMs: number[] = []
  readonly #address: string
  #socket: Socket | null = null
  #config: { revision: number; hash: string } | null = null
  #isReady = true
  #timer: NodeJS.Timeout | undefined

  constructor(service: number, index: number) {
    this.group = nameAt(service)
    this.#address = `10.${service >> 8}.${service & 255}.${index + 1}:4143`
  }

  async connect(node: string, name: string): Promise<void> {
    const headers = { Connection: 'Upgrade', Upgrade: LINK_PROTOCOL }
    const sent = request(`${node}/v1/watch?gateway=${name}&group=${this.group}`, {
      headers,
      agent: false,
    })
    const [, socket, first] = await once(sent.end(), 'upgrade')
    socket.unshift(first)
    this.#socket = socket
    createInterface({ input: socket })
      .on('error', () => {})
      .on('line', (line) => {
        if (line.startsWith('{"type":"extension"')) this.heardAtMs.push(performance.now())
        if (!line.startsWith('{"type":"snapshot-end"')) return
        const { revision, hash } = JSON.parse(line)
        this.#config = { revision, hash }
        this.report(true)
      })
    this.#timer = setInterval(() => this.report(this.#isReady), REPORT_MS)
  }

  report(ready: boolean): void {
    this.#isReady = ready
    const extensions = { mesh: { replica: { address: this.#address, ready } } }
    const body = { ...this.#config, version: '0', quarantined: [], extensions }
    if (this.#config !== null)
      this.#socket?.write(`${JSON.stringify({ link: 'report', id: 1, body })}\n`)
  }

  close(): void {
    clearInterval(this.#timer)
    this.#socket?.destroy()
  }
}

/** Prints who gets a message when a replica leaves, and when the last of them has it. */
export async function measureRegistry(
  launcher: string,
  services: number,
  rounds: number,
): Promise<void> {
  await using stack = new AsyncDisposableStack()
  const fleet = stack.adopt(Object.assign(new Fleet(), { launcher }), (open) => open.close())
  await fleet.form(3)
  const startMs = performance.now()
  const { url } = await fleet.leader()
  const callersOf = (at: number) =>
    Array.from({ length: CALLERS }, (_, step) => nameAt((at + step + 1) % services))
  const operations = Array.from({ length: services }, (_, at) => {
    const spec = {
      groups: [nameAt(at)],
      callers: callersOf(at),
      routes: [{ path: '/' }],
      upstream: 'http://127.0.0.1:3000',
    }
    return { op: 'put', kind: 'Api', name: nameAt(at), spec }
  })
  await call(`${url}/v1/transactions`, 'POST', { operations })
  const replicas = Array.from(
    { length: services * REPLICAS },
    (_, at) => new SimulatedReplica(Math.floor(at / REPLICAS), at % REPLICAS),
  )
  stack.defer(() => replicas.forEach((replica) => replica.close()))
  for (const [at, replica] of replicas.entries())
    await replica.connect(fleet.nodes[at % 3]?.url ?? '', `gw${at}`)
  const isComplete = async (): Promise<boolean> => {
    await pause(1_000)
    const items = (await call(`${url}/v1/services`)).body['items'] as Service[]
    return (
      items.flatMap((each) => each.replicas).filter(({ ready }) => ready).length === replicas.length
    )
  }
  await until('all replicas', isComplete, PATIENCE_MS)
  await pause(Math.max(0, startMs + SETTLED_MS - performance.now()))

  const nodesUs = (): number => fleet.nodes.reduce((sum, { pid }) => sum + cpuUsOf(pid), 0)
  const [beforeUs, beforeMs] = [nodesUs(), performance.now()]
  const results: { toCallers: number; toOthers: number; ms: number }[] = []
  for (let round = 0; round < rounds; round++) {
    const service = (round * 37) % services
    const { callers = [], others = [] } = Object.groupBy(replicas, ({ group }) =>
      callersOf(service).includes(group) ? 'callers' : 'others',
    )
    for (const replica of replicas) replica.heardAtMs = []
    const leftAtMs = performance.now()
    replicas[service * REPLICAS + (round % REPLICAS)]?.report(false)
    await until(() => callers.every(({ heardAtMs }) => heardAtMs.length > 0))
    await pause(1_000)
    const heard = callers.flatMap(({ heardAtMs }) => heardAtMs)
    results.push({
      toCallers: heard.length,
      toOthers: others.flatMap(({ heardAtMs }) => heardAtMs).length,
      ms: Math.max(...heard) - leftAtMs,
    })
  }
  const of = (field: keyof (typeof results)[number], share: number): number =>
    percentile(
      results.map((each) => each[field]),
      share,
    )
  printFigure({
    bench: 'mesh',
    figure: `one of ${replicas.length} replicas leaves`,
    callers: CALLERS * REPLICAS,
    messagesToCallersMax: of('toCallers', 1),
    messagesToOthersMax: of('toOthers', 1),
    medianMs: of('ms', 0.5),
    longestMs: of('ms', 1),
    targetMs: 1_000,
    coresPerNode: (nodesUs() - beforeUs) / 1_000 / (performance.now() - beforeMs) / 3,
  })
}
