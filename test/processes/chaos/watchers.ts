import { setTimeout as pause } from 'node:timers/promises'
import { Agent, request } from 'undici'
import { Random } from '#shared/base/random.ts'
import type { WatchLine } from '#shared/protocols/watch-protocol.ts'
import type { Truth, WatchEvent } from '../../checkers/watch-history.ts'

const RETRY_PAUSE_MS = 50
/** A stream without data for this long, including bookmarks, is dropped. */
const SILENT_MS_MAX = 15_000
const CONNECT_MS_MAX = 1_000
/** How long a watcher stays with one node. */
const STAY_MS = { least: 2_000, most: 15_000 }

/** One revision in a node's history. */
export type CommittedChange = Truth['changes'][number]

type Place = { readonly name: string; readonly url: string }

/** Watchers that move from node to node until stopped. Each continues where its last stream ended. */
export class Watchers {
  readonly #agent = new Agent({ connect: { timeout: CONNECT_MS_MAX } })
  readonly #end = new AbortController()
  readonly #watchers: Watcher[]
  readonly #runs: Promise<void>[]

  constructor(options: {
    readonly places: readonly Place[]
    readonly count: number
    readonly seed: number
  }) {
    this.#watchers = Array.from({ length: options.count }, (_, at) => {
      const random = new Random(options.seed + 104_729 * (at + 1))
      return new Watcher(options.places, random)
    })
    this.#runs = this.#watchers.map((watcher) => watcher.run(this.#agent, this.#end.signal))
  }

  /** The events of each watcher, in order. */
  get events(): readonly (readonly WatchEvent[])[] {
    return this.#watchers.map(({ events }) => events)
  }

  /** The revision of the watcher that is furthest behind. */
  get revision(): number {
    return Math.min(...this.#watchers.map(({ revision }) => revision ?? 0))
  }

  async stop(): Promise<void> {
    this.#end.abort()
    await Promise.all(this.#runs)
    await this.#agent.destroy()
  }
}

class Watcher {
  readonly events: WatchEvent[] = []
  /** The revision to continue from. Null before the first. */
  revision: number | null = null
  readonly #places: readonly Place[]
  readonly #random: Random

  constructor(places: readonly Place[], random: Random) {
    this.#places = places
    this.#random = random
  }

  async run(agent: Agent, end: AbortSignal): Promise<void> {
    while (!end.aborted) {
      if (this.revision !== null && this.#random.below(10) === 0) {
        this.events.push({ type: 'forgot' })
        this.revision = null
      }
      // The way a stream ends does not matter. Only its data counts.
      await this.#read(agent, end).catch(() => null)
      await pause(RETRY_PAUSE_MS)
    }
  }

  async #read(agent: Agent, end: AbortSignal): Promise<void> {
    const place = this.#places[this.#random.below(this.#places.length)]
    const query = this.revision === null ? '' : `?from=${this.revision}`
    const stayMs = STAY_MS.least + this.#random.below(STAY_MS.most - STAY_MS.least)
    const { statusCode, body } = await request(`${place?.url}/v1/watch${query}`, {
      dispatcher: agent,
      headersTimeout: SILENT_MS_MAX,
      bodyTimeout: SILENT_MS_MAX,
      signal: AbortSignal.any([end, AbortSignal.timeout(stayMs)]),
    })
    if (statusCode !== 200) return body.dump()
    this.events.push({ type: 'open', from: this.revision })
    for await (const text of lines(body)) {
      const line = JSON.parse(text) as WatchLine
      this.events.push({ type: 'line', line, committed: null })
      if (line.type === 'change' || line.type === 'snapshot-end') this.revision = line.revision
    }
  }
}

/** Yields complete lines, and drops an incomplete last one. */
async function* lines(body: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder()
  let text = ''
  for await (const chunk of body) {
    text += decoder.decode(chunk, { stream: true })
    const whole = text.split('\n')
    text = whole.pop() ?? ''
    yield* whole
  }
}

/** Returns a node's history up to `revision`, in order. */
export async function readLog(url: string, revision: number): Promise<readonly CommittedChange[]> {
  const log: CommittedChange[] = []
  if (revision === 0) return log
  const { body } = await request(`${url}/v1/watch?from=0`, { signal: AbortSignal.timeout(60_000) })
  for await (const text of lines(body)) {
    const line = JSON.parse(text) as WatchLine
    if (line.type === 'compacted') {
      throw new Error(`${url} has compacted its history up to ${line.revision}`)
    }
    if (line.type === 'change') log.push({ revision: line.revision, changes: line.changes })
    if (line.type === 'change' && line.revision >= revision) break
  }
  return log
}
