import type { Agent, IncomingMessage } from 'node:http'
import { describeError, isRaftwayError } from '#shared/base/errors.ts'
import { REPORT_MS } from '#shared/base/bounds.ts'
import { isSameButProgress } from '#shared/protocols/link-protocol.ts'
import { FLEET_SIZE_HEADER } from '#shared/protocols/watch-format.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import type { ControlAccess } from './control-access.ts'
import { controlRequest } from './control-request.ts'
import type { LinkResponse, NodeLink } from './node-link.ts'
import { readFleetSize, refusalText } from './node-responses.ts'
import { asObject } from '#shared/text/json.ts'
import { REPORT_RESPONSE_MS_MAX } from './post-json.ts'

/** Bytes of an error response to keep for the log. */
const REFUSAL_BYTES_MAX = 4_096

/** How long a stopping gateway waits for the response to its last report. */
const LAST_REPORT_MS_MAX = 1_000

/** Why a report failed. `isSilence`: the connection is open, but the node does not respond. */
type ReportFailure = {
  readonly reason: string
  readonly isSilence: boolean
}

type WatchedNode = {
  readonly origin: string
  readonly agent: Agent
  readonly link: NodeLink | null
  /** The last report, if the node has confirmed it on the link. */
  confirmed: GatewayReport | null
}

type Done = (failure: ReportFailure | null) => void

/**
 * Reports the applied config to the watched node: immediately, and every REPORT_MS. Only one report is sent at a time. Of those that
 * wait, only the newest matters. On a link, a change of the config takes one short line without a response.
 */
export class Reporter {
  readonly #path: string
  readonly #access: ControlAccess
  readonly #onFailure: (failure: ReportFailure) => void
  readonly #timer: NodeJS.Timeout
  #node: WatchedNode | null = null
  #latest: GatewayReport | null = null
  #isUnderWay = false
  #isDue = false
  #isScheduled = false
  #fleetSize = 0
  /** Called after a report was confirmed or failed, if none is waiting. */
  #onIdle: () => void = () => {}

  constructor(
    gateway: { readonly name: string; readonly access: ControlAccess },
    onFailure: (failure: ReportFailure) => void,
  ) {
    this.#path = `/v1/gateways/${encodeURIComponent(gateway.name)}/report${gateway.access.query}`
    this.#access = gateway.access
    this.#onFailure = onFailure
    this.#timer = setInterval(() => {
      // A whole report gets a response, which shows that the node is alive.
      if (this.#node !== null) this.#node.confirmed = null
      this.#send()
    }, REPORT_MS)
    this.#timer.unref()
  }

  /** Number of gateways in the cluster, as last reported by a node. 0 if unknown. */
  get fleetSize(): number {
    return this.#fleetSize
  }

  /** Records the fleet size from a node's response, if present. */
  noteFleetSize(value: unknown): void {
    this.#fleetSize = readFleetSize(value) ?? this.#fleetSize
  }

  /** Sets the node to report to, and the link of its watch if there is one. Null while none is watched. */
  follow(origin: string | null, link: NodeLink | null = null): void {
    const old = this.#node
    this.#node =
      origin === null
        ? null
        : {
            origin,
            agent: this.#access.agent(origin, { keepAlive: true, maxSockets: 1 }),
            link,
            confirmed: null,
          }
    this.#isUnderWay = false
    // A pending report to the old node no longer matters.
    old?.agent.destroy()
    this.#send()
  }

  /** Sends the report at the end of this turn, so that pending config steps are applied first. `later`: with the next regular one. */
  report(report: GatewayReport, when: 'now' | 'later' = 'now'): void {
    this.#latest = report
    if (this.#isScheduled || when === 'later') return
    this.#isScheduled = true
    setImmediate(() => {
      this.#isScheduled = false
      this.#send()
    })
  }

  /** Notifies the node that this gateway has stopped. Resolves when the node has responded, or after a short time. */
  async reportStopped(): Promise<void> {
    if (this.#node === null || this.#latest === null) return
    this.#latest = { ...this.#latest, status: 'stopped' }
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#onIdle = resolve
    const timer = setTimeout(resolve, LAST_REPORT_MS_MAX)
    this.#send()
    await promise
    clearTimeout(timer)
  }

  close(): void {
    clearInterval(this.#timer)
    this.#latest = null
    this.follow(null)
  }

  #send(): void {
    const node = this.#node
    if (node === null || this.#latest === null) return
    if (this.#isUnderWay) {
      this.#isDue = true
      return
    }
    this.#isDue = false
    const report = this.#latest
    if (isSameButProgress(node.confirmed, report)) {
      const { revision, hash, routes } = report
      const isSent = node.link?.notify({ link: 'applied', body: { revision, hash, routes } })
      if (isSent === true) return this.#onIdle()
    }
    this.#isUnderWay = true
    node.confirmed = null
    let hasResponded = false
    const finish: Done = (failure) => {
      if (hasResponded || this.#node !== node) return
      hasResponded = true
      this.#isUnderWay = false
      if (failure !== null) this.#onFailure(failure)
      // After a failure, the timer sends the next report.
      else if (this.#isDue) return this.#send()
      this.#onIdle()
    }
    const call = node.link?.call({ link: 'report', body: report }, REPORT_RESPONSE_MS_MAX) ?? null
    if (call === null) this.#post(node, report, finish)
    // `#sendReport` never rejects.
    else void this.#sendReport(call, node, report).then(finish)
  }

  async #sendReport(
    call: Promise<LinkResponse>,
    node: WatchedNode,
    report: GatewayReport,
  ): Promise<ReportFailure | null> {
    try {
      const { status, body } = await call
      this.noteFleetSize(asObject(body)['gateways'])
      if (status < 300) node.confirmed = report
      return failureOfResponse(status, JSON.stringify(body ?? null))
    } catch (error) {
      const { reason, isSilence } = toFailure(error)
      // The response may wait behind a large snapshot.
      const isQuiet = (node.link?.silentMs ?? 0) > REPORT_RESPONSE_MS_MAX / 2
      return { reason, isSilence: isSilence && isQuiet }
    }
  }

  #post({ origin, agent }: WatchedNode, report: GatewayReport, done: Done): void {
    const body = Buffer.from(JSON.stringify(report))
    const request = controlRequest({
      origin,
      agent,
      path: this.#path,
      token: this.#access.token,
      method: 'POST',
      headers: { 'Content-Type': 'application/json', 'Content-Length': body.length },
      silenceMs: REPORT_RESPONSE_MS_MAX,
    })
    request.on('response', (response) => {
      this.noteFleetSize(response.headers[FLEET_SIZE_HEADER])
      readResponse(response, done)
    })
    request.on('error', (error) => done(toFailure(error)))
    request.end(body)
  }
}

function toFailure(error: unknown): ReportFailure {
  return { reason: describeError(error), isSilence: isRaftwayError(error, 'TIMEOUT') }
}

function failureOfResponse(status: number, text: string): ReportFailure | null {
  if (status < 300) return null
  return { reason: refusalText(status, text), isSilence: false }
}

function readResponse(response: IncomingMessage, done: Done): void {
  let text = ''
  response.on('data', (piece: Buffer) => {
    if (text.length < REFUSAL_BYTES_MAX) text += piece.toString('utf8')
  })
  response.on('error', (error) => done(toFailure(error)))
  response.on('end', () => done(failureOfResponse(response.statusCode ?? 0, text)))
}
