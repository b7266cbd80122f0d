import type { Socket } from 'node:net'
import { RaftwayError } from '#shared/base/errors.ts'
import { LINK_LINE_BYTES_MAX } from '#shared/base/bounds.ts'
import { yieldToEventLoop, runInTurn } from '#shared/process/slices.ts'
import { isCounted, type SharedCount } from '#shared/protocols/count-sum.ts'
import { LineSplitter } from '#shared/protocols/line-splitter.ts'
import type { LinkLine, Progress } from '#shared/protocols/link-protocol.ts'
import { usageReportSchema } from '#shared/protocols/usage-protocol.ts'
import { gatewayReportSchema, type GatewayReport } from '#shared/protocols/watch-protocol.ts'
import type { ApiContext } from '../context.ts'
import { logFailure, toProblem } from '../problem.ts'
import type { ResponseContent } from '../response.ts'
import type { Watcher } from '../watch/watcher.ts'
import type { CountSubscription } from '../../fleet/count-exchange.ts'
import { parseInput } from '../input.ts'
import type { Sender } from '../../fleet/rate-budget.ts'
import { reachable, countUsage, recordReport } from './reports.ts'

/** Calls on the connection of one watch that wait for their response. */
const LINK_CALLS_MAX = 4

const progressSchema = gatewayReportSchema.pick({ revision: true, hash: true, routes: true })

/** Chunks up to this size are parsed immediately. Larger ones are queued. */
const SMALL_BYTES_MAX = 4 * 1024
/** Lines that are read in one step. A chunk may contain thousands, and refusing them takes longer than an election. */
const STEP_LINES_MAX = 8
/** A gateway with more unsent bytes misses a round of counts. */
const QUEUED_BYTES_MAX = 256 * 1024

/** An admitted gateway, and its watch on an upgraded connection. */
export type LinkedGateway = {
  readonly sender: Sender
  readonly installation: string | undefined
  readonly socket: Socket
  readonly watcher: Pick<Watcher, 'end' | 'mark'>
}

/** The last `applied` line of any gateway. After a change, nearly all send the same bytes, so they are parsed once. */
let lastApplied: { readonly line: Buffer; readonly progress: Progress } | null = null

type Outcome = Pick<ResponseContent, 'status' | 'body'>

/**
 * Reads what a gateway writes on the connection of its watch: see `shared/protocols/link-protocol.ts`. Lines carry no gateway name, so
 * each acts under the name that its watch was admitted with. Nothing is read after the watch has ended.
 */
export class GatewayLink {
  readonly #api: ApiContext
  readonly #gateway: LinkedGateway
  readonly #lines = new LineSplitter(LINK_LINE_BYTES_MAX)
  readonly #counts: CountSubscription
  /** The last report on this link. */
  #report: GatewayReport | null = null
  #calls = 0

  constructor(api: ApiContext, gateway: LinkedGateway) {
    this.#api = api
    this.#gateway = gateway
    this.#counts = api.counts.subscribe(
      (head, rest) => this.#sendCounts(head, rest),
      gateway.sender,
    )
  }

  /** Reads until the connection closes. `first` arrived with the request. */
  listen(first: Buffer): void {
    const { socket } = this.#gateway
    socket.once('close', () => this.#counts.end())
    socket.on('data', (piece: Buffer) => this.#onPiece(piece))
    this.#onPiece(first)
  }

  #onPiece(piece: Buffer): void {
    const { socket, sender } = this.#gateway
    const waitMs = this.#api.gate.chargeLink(sender, piece.length)
    if (waitMs === 0 && piece.length <= SMALL_BYTES_MAX && endOfStep(piece) === piece.length)
      return this.#read(piece)
    socket.pause()
    if (waitMs === 0) runInTurn(() => this.#readInSteps(piece))
    else this.#api.clock.after(waitMs, () => this.#readInSteps(piece))
  }

  #readInSteps(piece: Buffer): void {
    const { socket, sender } = this.#gateway
    const end = endOfStep(piece)
    this.#read(piece.subarray(0, end))
    if (end === piece.length || !socket.writable) return void socket.resume()
    // Each further step is charged as a message. The next chunk waits for that.
    this.#api.gate.chargeLink(sender, 0)
    // `#read` handles its own errors.
    void yieldToEventLoop().then(() => this.#readInSteps(piece.subarray(end)))
  }

  #read(piece: Buffer): void {
    const { socket, watcher } = this.#gateway
    if (!socket.writable) return
    try {
      if (this.#lines.push(piece, this.#onLine) || !socket.writable) return
      const detail = `A line must not exceed ${LINK_LINE_BYTES_MAX} bytes (LINK_LINE_BYTES_MAX).`
      throw new RaftwayError('BODY_TOO_LARGE', detail)
    } catch (error) {
      logFailure(this.#api.logger, 'a line of a gateway', error)
      const { code, detail } = toProblem(error)
      watcher.end(code, detail)
    }
  }

  readonly #onLine = (line: Buffer): boolean => {
    if (lastApplied?.line.equals(line) === true) this.#applied(lastApplied.progress)
    else this.#handleLine(line)
    return this.#gateway.socket.writable
  }

  #handleLine(line: Buffer): void {
    const { link, id, body } = Object(parseJson(line)) as Readonly<Record<string, unknown>>
    // `#respond` sends errors as responses.
    if (typeof id === 'number') void this.#respond(id, () => this.#call(link, body))
    else if (link === 'counts') this.#counts.add(parseCounts(body))
    else if (link === 'applied') {
      lastApplied = { line: Buffer.from(line), progress: parseInput(progressSchema, body ?? null) }
      this.#applied(lastApplied.progress)
    }
  }

  #applied({ revision, hash, routes }: Progress): void {
    if (this.#report === null)
      throw new RaftwayError('INVALID_REQUEST', 'A link must begin with a full report.')
    this.#api.gateways.report(this.#gateway.sender.name, {
      ...this.#report,
      revision,
      hash,
      routes,
    })
  }

  #call(link: unknown, body: unknown): Outcome | Promise<Outcome> {
    const { installation, sender, socket } = this.#gateway
    if (link === 'report') {
      const report = reachable(parseInput(gatewayReportSchema, body ?? null), socket.remoteAddress)
      this.#report = recordReport(this.#api, sender, { ...report, installation })
      return { status: 200, body: { gateways: this.#api.balance.fleetSize } }
    }
    if (link !== 'usage') throw new RaftwayError('UNKNOWN_CALL', 'A link has no such call.')
    if (this.#calls > LINK_CALLS_MAX)
      throw new RaftwayError(
        'OVERLOADED',
        `${LINK_CALLS_MAX} calls are already pending (LINK_CALLS_MAX).`,
      )
    return countUsage(this.#api, sender, parseInput(usageReportSchema, body ?? null))
  }

  async #respond(id: number, call: () => Outcome | Promise<Outcome>): Promise<void> {
    let line: LinkLine
    this.#calls++
    try {
      const { status, body } = await call()
      line = { link: 'response', id, status, body: Buffer.isBuffer(body) ? parseJson(body) : body }
    } catch (error) {
      logFailure(this.#api.logger, 'a call of a gateway', error)
      const problem = toProblem(error)
      line = { link: 'response', id, status: problem.status, body: problem }
    }
    this.#calls--
    this.#gateway.watcher.mark(Buffer.from(`${JSON.stringify(line)}\n`))
  }

  #sendCounts(head: string, rest: Buffer): boolean {
    const { socket } = this.#gateway
    if (!socket.writable || socket.writableLength > QUEUED_BYTES_MAX) return false
    socket.cork()
    socket.write(head)
    socket.write(rest)
    socket.uncork()
    return true
  }
}

/** The position after STEP_LINES_MAX lines, or the end of a chunk with fewer. */
function endOfStep(piece: Buffer): number {
  let end = 0
  for (let lines = 0; lines < STEP_LINES_MAX && end < piece.length; lines++)
    end = piece.indexOf(10, end) + 1 || piece.length
  return end
}

/** Skips counts that this release does not support. They must not terminate the gateway's watch. */
function parseCounts(body: unknown): readonly SharedCount[] {
  const { counts } = Object(body) as Readonly<Record<string, unknown>>
  return Array.isArray(counts) ? counts.filter(isCounted) : []
}

function parseJson(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString())
  } catch (error) {
    throw new RaftwayError('MALFORMED_BODY', 'A line is not JSON.', { cause: error })
  }
}
