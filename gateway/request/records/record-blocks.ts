import { RecordWriter } from '../../../shared/records/record-writer.ts'
import type { RequestContext } from '../context.ts'
import type { RefusedRequest } from '../../http/exchange.ts'
import type { ConnectionRecord } from './connection-record.ts'
import { recordedQuery, recordedReferer } from './masks.ts'
import {
  recordedRefusal,
  recordedOperation,
  recordedStatus,
  recordedTraceId,
  type Recorded,
} from './record-format.ts'
import type { BlockSettings } from './settings.ts'

/** Records for analytics and Sinks leave a worker in blocks of this size, or after this time. */
const RECORD_BLOCK_BYTES = 256 * 1024
const RECORD_BLOCK_MS = 1_000
/** Blocks of one worker that the supervisor has not taken. Beyond this, records are dropped and counted. */
export const RECORD_BLOCK_BYTES_WAITING_MAX = 4 * 1024 * 1024

/** The memory of a block is transferred. */
export type RecordBlock = {
  readonly bytes: Uint8Array<ArrayBuffer>
  readonly records: number
  /** Records that were dropped since the last block, because too many bytes wait. */
  readonly dropped: number
}

/** The common fields of a request, and where they are in the block. */
type Common = {
  readonly method: string
  readonly isTls: boolean
  readonly protocol: string
  readonly code: Recorded['code']
  readonly outcome: string | undefined
  readonly reason: string | null | undefined
  readonly from: number
  readonly to: number
}

type RecordBlocksParts = BlockSettings & {
  /** Milliseconds since 1970. */
  readonly epochMs: () => number
  readonly send: (block: RecordBlock) => void
  /** Calls back once after `ms`. */
  readonly later: (ms: number, run: () => void) => void
}

/**
 * Collects a record of every request and connection of one worker, for the cluster's analytics and for Sinks. Unlike the
 * access log, it has no sample and only one format.
 */
export class RecordBlocks {
  readonly #parts: RecordBlocksParts
  readonly #writer = new RecordWriter()
  readonly #texts = textsOf(this.#writer)
  /** Where the current block has the common fields of a route. */
  readonly #common = new Map<Recorded['route'], Common>()
  #isOn: boolean
  #isTimed = false
  #bytesUnderWay = 0
  #dropped = 0

  constructor(parts: RecordBlocksParts, isOn: boolean) {
    this.#parts = parts
    this.#isOn = isOn
  }

  /** Starts or stops. */
  set(isOn: boolean): void {
    this.#isOn = isOn
  }

  /** Records a finished request. */
  add(context: RequestContext, durationMs: number): void {
    if (this.#isOn) this.#add(context, durationMs)
  }

  /** Records a request that was refused before it became an exchange. */
  addRefused(refused: RefusedRequest): void {
    if (this.#isOn) this.#add(recordedRefusal(refused), 0)
  }

  /** Records a finished connection of a Stream. */
  addConnection(record: ConnectionRecord, durationMs: number): void {
    if (!this.#isOn || !this.#hasRoom()) return
    const { stream, port } = record
    const writer = this.#writer
    const texts = this.#texts
    writer.begin()
    writer.text(texts.gateway, this.#parts.gateway)
    writer.text(texts.method, '')
    writer.text(texts.scheme, '')
    writer.text(texts.protocol, 'TCP')
    writer.text(texts.code, record.code)
    writer.text(texts.api, null)
    writer.text(texts.route, `${stream}/${port}`)
    writer.text(texts.upstream, record.upstream)
    writer.text(texts.cache, null)
    writer.text(texts.notStored, null)
    writer.text(texts.stream, stream)
    this.#addModel(null)
    writer.time(this.#parts.epochMs() - durationMs)
    writer.id(null)
    writer.id(null)
    writer.text(texts.client, record.client)
    writer.text(texts.consumer, null)
    writer.text(texts.credential, null)
    writer.text(texts.host, record.serverName ?? '')
    writer.text(texts.path, '')
    writer.text(texts.query, '')
    writer.whole(0)
    writer.text(texts.target, record.target)
    writer.whole(record.attempts)
    writer.whole(record.receivedBytes)
    writer.whole(record.sentBytes)
    writer.millis(durationMs)
    writer.millis(null)
    writer.text(texts.referer, null)
    writer.text(texts.userAgent, null)
    writer.text(texts.operation, null)
    writer.end()
    this.#added()
  }

  #add(context: Recorded, durationMs: number): void {
    if (!this.#hasRoom()) return
    const { exchange, shown } = context
    const { query, epochMs } = this.#parts
    const writer = this.#writer
    const texts = this.#texts
    const referer = exchange.header('referer')
    writer.begin()
    this.#addCommon(context)
    writer.time(epochMs() - durationMs)
    writer.id(context.requestId)
    writer.id(recordedTraceId(context))
    writer.text(texts.client, exchange.clientAddress)
    writer.text(texts.consumer, shown?.consumer?.name)
    writer.text(texts.credential, shown?.credential)
    writer.text(texts.host, exchange.host)
    writer.text(texts.path, exchange.path)
    writer.text(texts.query, recordedQuery(exchange.query, query))
    writer.whole(recordedStatus(context))
    writer.text(texts.target, context.target)
    writer.whole(context.attempts)
    writer.whole(context.requestBytes)
    writer.whole(context.responseBytes)
    writer.millis(durationMs)
    writer.millis(context.upstreamMs)
    writer.text(texts.referer, referer === undefined ? null : recordedReferer(referer, query))
    writer.text(texts.userAgent, exchange.header('user-agent'))
    writer.text(texts.operation, recordedOperation(context))
    writer.end()
    this.#added()
  }

  /** Writes the fields that are usually equal in all requests to one route. Copying them takes a third of the time. */
  #addCommon({ exchange, route, code, cache, model }: Recorded): void {
    const { method, isTls, protocol } = exchange
    const writer = this.#writer
    const last = model === null ? this.#common.get(route) : undefined
    if (
      last !== undefined &&
      last.method === method &&
      last.isTls === isTls &&
      last.protocol === protocol &&
      last.code === code &&
      last.outcome === cache?.outcome &&
      last.reason === cache?.reason
    ) {
      writer.repeat(last.from, last.to)
      return
    }
    const texts = this.#texts
    const from = writer.length
    const { literals } = writer
    writer.text(texts.gateway, this.#parts.gateway)
    writer.text(texts.method, method)
    writer.text(texts.scheme, isTls ? 'https' : 'http')
    writer.text(texts.protocol, protocol)
    writer.text(texts.code, code)
    writer.text(texts.api, route?.api)
    writer.text(texts.route, route?.id)
    writer.text(texts.upstream, model?.upstreamKey ?? route?.upstreamKey)
    writer.text(texts.cache, cache?.outcome)
    writer.text(texts.notStored, cache?.reason)
    writer.text(texts.stream, null)
    this.#addModel(model)
    if (writer.literals > literals || model !== null) return
    const { outcome, reason } = cache ?? {}
    const to = writer.length
    this.#common.set(route, { method, isTls, protocol, code, outcome, reason, from, to })
  }

  #addModel(model: Recorded['model']): void {
    const writer = this.#writer
    const texts = this.#texts
    writer.text(texts.model, model?.name)
    writer.text(texts.providerModel, model?.providerModel)
    writer.text(texts.team, model?.team)
    writer.whole(model?.inputTokens ?? 0)
    writer.whole(model?.outputTokens ?? 0)
    writer.millis(model?.firstTokenMs ?? null)
    writer.amount(model?.cost ?? 0)
  }

  #hasRoom(): boolean {
    if (this.#bytesUnderWay + this.#writer.length < RECORD_BLOCK_BYTES_WAITING_MAX) return true
    this.#dropped += 1
    return false
  }

  #added(): void {
    if (this.#writer.length >= RECORD_BLOCK_BYTES) this.flush()
    if (this.#isTimed) return
    this.#isTimed = true
    this.#parts.later(RECORD_BLOCK_MS, () => {
      this.#isTimed = false
      this.flush()
    })
  }

  /** Sends the collected records. */
  flush(): void {
    const records = this.#writer.rows
    if (records === 0) return
    const bytes = this.#writer.take()
    this.#common.clear()
    const dropped = this.#dropped
    this.#dropped = 0
    this.#bytesUnderWay += bytes.length
    this.#parts.send({ bytes, records, dropped })
  }

  /** The supervisor has copied a block, and returns its memory. */
  taken(bytes: Uint8Array<ArrayBuffer>): void {
    this.#bytesUnderWay -= bytes.length
    this.#writer.giveBack(bytes)
  }
}

function textsOf(writer: RecordWriter) {
  return {
    gateway: writer.knownTexts(),
    client: writer.knownTexts(),
    consumer: writer.knownTexts(),
    credential: writer.knownTexts(),
    method: writer.knownTexts(),
    scheme: writer.knownTexts(),
    host: writer.knownTexts(),
    path: writer.knownTexts(),
    query: writer.knownTexts(),
    protocol: writer.knownTexts(),
    code: writer.knownTexts(),
    api: writer.knownTexts(),
    route: writer.knownTexts(),
    upstream: writer.knownTexts(),
    target: writer.knownTexts(),
    referer: writer.knownTexts(),
    userAgent: writer.knownTexts(),
    cache: writer.knownTexts(),
    notStored: writer.knownTexts(),
    operation: writer.knownTexts(),
    model: writer.knownTexts(),
    providerModel: writer.knownTexts(),
    team: writer.knownTexts(),
    stream: writer.knownTexts(),
  }
}
