// A gateway as its nodes see it, without workers and without a routing table. It speaks the real protocol: on a link if the node
// offers one, and otherwise by POST. It chooses nodes and backs off like a real one. It does not unpack or parse the definitions of a
// snapshot: a real gateway does that on its own machine.
import type { Socket } from 'node:net'
import type { SecureContext } from 'node:tls'
import { nodeOrder } from '#gateway/control/node-order.ts'
import { reconnectMs } from '#gateway/control/reconnect.ts'
import { WATCH_CONNECT_MS_MAX, WATCH_HANDSHAKE_MS_MAX } from '#gateway/control/control-request.ts'
import { LINK_PROTOCOL } from '#shared/protocols/link-protocol.ts'
import { dial, Poster, streamReader, type Address } from './wire.ts'

const NO_BYTES = Buffer.alloc(0)
const DEFINITION = '{"type":"definition"'
/** Enough of a line for its type, revision and hash. */
const START_BYTES = 130
const PROGRESS = /^\{"type":"(change|snapshot-end)","revision":(\d+),"hash":"(\w{64})"/
const BOOKMARK = /^\{"type":"bookmark","revision":(\d+)/
const RESPONSE = /^\{"link":"response","id":(\d+),"status":(\d+),"body":(?:\{"gateways":(\d+))?/
const CALLS = ['report', 'usage', 'counters'] as const
const REST_OF_REPORT =
  '"version":"0.0.0","workers":2,"source":"control-plane","status":"serving","http":"0.0.0.0:8080",' +
  '"failing":[],"quarantined":[]'

type Call = (typeof CALLS)[number]

/** State shared by all gateways of a run. */
export type Surroundings = {
  readonly ports: readonly number[]
  readonly routes: number
  /** False: they behave like gateways behind a proxy. */
  readonly offersLink: boolean
  /** False: they do not report changes. This shows what delivering alone costs. */
  reportsChanges: boolean
  readonly onApplied: (from: number | null, to: number) => void
  /** `bytes`: read from watches. `misordered`: changes that were not the next revision. `sums`: sums of shared counts that arrived. */
  readonly tally: Record<
    'bytes' | 'changes' | 'misordered' | 'sums' | 'totals' | 'refused' | 'reconnects',
    number
  >
}

/** One gateway. `connect` starts it, and it reconnects automatically until `stop`. */
export class LightGateway {
  readonly name: string
  /** Null: it has no config. */
  revision: number | null = null
  hash = ''
  /** The port of the watched node. Null while there is no watch. */
  port: number | null = null
  readonly #group: string | null
  readonly #all: Surroundings
  readonly #context: SecureContext | null
  readonly #ports: readonly number[]
  readonly #underWay = new Set<Call>()
  #socket: Socket | null = null
  /** Null on a link. */
  #posters: Map<Call, Poster> | null = null
  #timer: NodeJS.Timeout | undefined
  #rest: Buffer = NO_BYTES
  #at = 0
  #failures = 0
  #fleetSize = 0
  #sequence = 0
  #isReportDue = false
  #hasReported = false

  constructor(
    name: string,
    context: SecureContext | null,
    all: Surroundings,
    group: string | null = null,
  ) {
    this.#group = group
    this.name = name
    this.#all = all
    this.#context = context
    this.#ports = nodeOrder(name, all.ports.map(String)).map(Number)
  }

  connect(): void {
    const address = { port: this.#ports[this.#at % 3] ?? 0, context: this.#context }
    const onHead = (head: string): void => this.#opened(head, address)
    const socket = dial(
      address,
      streamReader(onHead, (bytes) => this.#read(bytes)),
    )
    this.#socket = socket
    // This thread may lag. A real gateway would already have seen the pending events.
    const leave = () => setImmediate(() => socket.connecting && socket.destroy())
    this.#timer = setTimeout(leave, WATCH_CONNECT_MS_MAX)
    socket.once('connect', () => {
      clearTimeout(this.#timer)
      if (this.#context !== null)
        this.#timer = setTimeout(() => socket.destroy(), WATCH_HANDSHAKE_MS_MAX)
    })
    socket.once('secureConnect', () => clearTimeout(this.#timer))
    socket.once('close', () => this.#socket === socket && this.#ended())
    const from = this.revision === null ? '' : `&from=${this.revision}`
    const group = this.#group === null ? '' : `&group=${this.#group}`
    const offer = this.#all.offersLink ? `Connection: Upgrade\r\nUpgrade: ${LINK_PROTOCOL}\r\n` : ''
    socket.write(
      `GET /v1/watch?gateway=${this.name}${group}${from} HTTP/1.1\r\nHost: 127.0.0.1\r\n${offer}\r\n`,
    )
  }

  /** Disconnects, and forgets everything, like a process that ends without a disk. */
  stop(): void {
    this.#disconnect()
    this.revision = null
    this.#at = this.#failures = this.#fleetSize = 0
  }

  /** Sends a whole report. */
  report(): void {
    if (this.hash === '' || this.revision === null) return
    this.#isReportDue = !this.#call('report', `{${this.#progress()},${REST_OF_REPORT}}`)
  }

  /** Sends counts of shared limits, given as JSON. */
  sendCounts(counts: string): void {
    const body = `{"counts":${counts}}`
    if (this.#posters !== null) this.#call('counters', body)
    else if (this.port !== null) this.#socket?.write(`{"link":"counts","body":${body}}\n`)
  }

  /** Reports the use of quotas, given as JSON, unless the last report is still in flight. */
  sendUsage(counts: string): void {
    const source = `"source":"source-${this.name}"`
    this.#call('usage', `{${source},"sequence":${++this.#sequence},"counts":${counts}}`)
  }

  #progress(): string {
    return `"revision":${this.revision},"hash":"${this.hash}","routes":${this.#all.routes}`
  }

  #call(call: Call, body: string): boolean {
    if (this.port === null || this.#underWay.has(call)) return false
    this.#underWay.add(call)
    const poster = this.#posters?.get(call)
    if (poster !== undefined) poster.post(body, (status) => this.#responded(call, status))
    else this.#socket?.write(`{"link":"${call}","id":${CALLS.indexOf(call)},"body":${body}}\n`)
    return true
  }

  #responded(call: Call, status: number): void {
    const { tally } = this.#all
    this.#underWay.delete(call)
    if (status < 200 || status >= 300) tally.refused++
    else if (call === 'report') this.#hasReported = true
    else tally[call === 'usage' ? 'totals' : 'sums']++
    if (call === 'report' && this.#isReportDue) this.report()
  }

  #opened(head: string, address: Address): void {
    const status = head.slice(9, 12)
    if (status !== '101' && status !== '200') return void this.#socket?.destroy()
    this.port = address.port
    this.#fleetSize = Number(/raftway-fleet-size: (\d+)/i.exec(head)?.[1] ?? 0)
    const posterOf = (call: Call) => new Poster(address, `/v1/gateways/${this.name}/${call}`)
    this.#posters = status === '101' ? null : new Map(CALLS.map((call) => [call, posterOf(call)]))
    this.#failures = 0
    this.report()
    // A gateway requests the seed of shared counts on each new connection.
    this.sendCounts('[]')
  }

  #read(bytes: Buffer): void {
    this.#all.tally.bytes += bytes.length
    const end = bytes.lastIndexOf(10) + 1
    const lastAt = end < 2 ? 0 : bytes.lastIndexOf(10, end - 2) + 1
    // Most chunks of a snapshot contain only definitions. Their lines are not inspected.
    if (lastAt > 0 && bytes.toString('latin1', lastAt, lastAt + DEFINITION.length) === DEFINITION)
      this.#rest = NO_BYTES
    else {
      for (let at = 0; at < end; at = bytes.indexOf(10, at) + 1) {
        const start = bytes.toString('latin1', at, Math.min(end, at + START_BYTES))
        this.#onLine(this.#rest.length === 0 ? start : this.#rest.toString('latin1') + start)
        this.#rest = NO_BYTES
      }
    }
    if (end < bytes.length && this.#rest.length < START_BYTES)
      this.#rest = Buffer.concat([this.#rest, bytes.subarray(end, end + START_BYTES)])
  }

  #onLine(start: string): void {
    if (start.startsWith('{"link":"counts"')) return void this.#all.tally.sums++
    const [, type, revision, hash = ''] = PROGRESS.exec(start) ?? []
    if (type !== undefined) return this.#apply(type, Number(revision), hash)
    // The next regular report has the revision of a bookmark.
    const [, skipped] = BOOKMARK.exec(start) ?? []
    if (skipped !== undefined && this.#group !== null) this.revision = Number(skipped)
    const [, id, status, gateways] = RESPONSE.exec(start) ?? []
    if (gateways !== undefined) this.#fleetSize = Number(gateways)
    const call = CALLS[Number(id)]
    if (call !== undefined) this.#responded(call, Number(status))
  }

  #apply(type: string, revision: number, hash: string): void {
    const { tally, onApplied, reportsChanges } = this.#all
    const before = this.revision
    if (type === 'change') tally.changes++
    const isInOrder =
      type === 'change' && this.#group === null
        ? revision - 1 === before
        : revision >= (before ?? 0)
    if (!isInOrder) tally.misordered++
    this.revision = revision
    this.hash = hash
    onApplied(before, revision)
    // Like a real gateway, it reports at the end of the turn.
    if (reportsChanges) setImmediate(() => this.#reportChange())
  }

  #reportChange(): void {
    if (this.#posters !== null || !this.#hasReported || this.#underWay.has('report')) this.report()
    else this.#socket?.write(`{"link":"applied","body":{${this.#progress()}}}\n`)
  }

  #disconnect(): void {
    clearTimeout(this.#timer)
    this.#socket?.destroy()
    for (const poster of this.#posters?.values() ?? []) poster.close()
    this.#underWay.clear()
    this.#socket = this.#posters = this.port = null
    this.#rest = NO_BYTES
    this.#hasReported = false
  }

  #ended(): void {
    this.#disconnect()
    this.#at++
    this.#all.tally.reconnects++
    const failed = { failures: ++this.#failures, nodes: 3, isRefused: false, chance: Math.random() }
    const waitMs = reconnectMs({ ...failed, fleetSize: this.#fleetSize })
    this.#timer = setTimeout(() => this.connect(), waitMs)
  }
}
