import type { WatchSink } from '#control-plane/api/watch/watcher.ts'
import type { Random } from '#shared/base/random.ts'
import type { WatchLine } from '#shared/protocols/watch-protocol.ts'
import { checkWatch, type WatchEvent } from '../checkers/watch-history.ts'
import type { Life } from './life.ts'
import type { Machine } from './machine.ts'
import type { Network } from './network.ts'
import type { Oracle } from './oracle.ts'
import type { Timeline } from './timeline.ts'
import { GroupWatchChecker } from '../checkers/group-view.ts'

/** Bytes that a connection buffers before it asks for a pause. */
const HIGH_WATER_BYTES = 600
/** A client without data for this time connects to another node. Bookmarks come much more often. */
const SILENCE_MS_MAX = 4_000

type Listeners = { readonly drain: Set<() => void>; readonly close: Set<() => void> }

/** The server side of one watch. The client reads at its own pace until either side closes. */
export class Sink implements WatchSink {
  readonly #life: Life
  readonly #listeners: Listeners = { drain: new Set(), close: new Set() }
  readonly #onPush: () => void
  /** Unread pieces, oldest first. */
  readonly #queue: Buffer[] = []
  #bytes = 0
  #mustDrain = false
  #isEnded = false
  #isClosed = false

  /** `onPush`: called when there is data to read. */
  constructor(life: Life, onPush: () => void) {
    this.#life = life
    this.#onPush = onPush
  }

  get writableLength(): number {
    return this.#bytes
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** The server sends no more data. */
  get isEnded(): boolean {
    return this.#isEnded
  }

  /** All data was read, and no more will come. */
  get isSpent(): boolean {
    return this.#isEnded && this.#queue.length === 0
  }

  write(bytes: Buffer): boolean {
    if (this.#isClosed || this.#isEnded) return false
    this.#queue.push(bytes)
    this.#bytes += bytes.length
    this.#onPush()
    this.#mustDrain ||= this.#bytes > HIGH_WATER_BYTES
    return !this.#mustDrain
  }

  end(bytes: Buffer): void {
    if (this.#isClosed || this.#isEnded) return
    this.write(bytes)
    this.#isEnded = true
    this.#onPush()
  }

  destroy(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#queue.length = 0
    this.#bytes = 0
    this.#life.soon('', () => this.#tell('close'))
    this.#onPush()
  }

  on(): void {
    // This side fails only when it is destroyed.
  }

  once(event: 'drain' | 'close', listener: () => void): void {
    this.#listeners[event].add(listener)
  }

  off(event: 'drain' | 'close', listener: () => void): void {
    this.#listeners[event].delete(listener)
  }

  /** The network accepts as much as it can carry at once. */
  take(): Buffer | null {
    const bytes = this.#queue.shift() ?? null
    this.#bytes -= bytes?.length ?? 0
    if (this.#mustDrain && this.#bytes === 0) {
      this.#mustDrain = false
      this.#life.soon('', () => this.#tell('drain'))
    }
    return bytes
  }

  #tell(event: 'drain' | 'close'): void {
    const listeners = [...this.#listeners[event]]
    this.#listeners[event].clear()
    for (const listener of listeners) listener()
  }
}

export type WatchClientOptions = {
  readonly name: string
  readonly timeline: Timeline
  readonly network: Network
  readonly random: Random
  readonly oracle: Oracle
  readonly machines: () => readonly Machine[]
  /** Set for a gateway, which watches only this group. */
  readonly group?: string | undefined
}

/** The behaviour of a client. The weather changes it. */
export type WatchHabits = {
  /** Longest time to read one piece. Milliseconds. */
  readMsMax: number
  /** Chance per thousand pieces that the client disconnects by itself. */
  breaksOfThousand: number
  /** Percentage of new connections that start without a revision. */
  forgetsPercent: number
}

/** Follows the config from node to node, and records every line for the checker. */
export class WatchClient {
  readonly habits: WatchHabits = { readMsMax: 2, breaksOfThousand: 0, forgetsPercent: 0 }
  readonly #options: WatchClientOptions
  readonly #events: WatchEvent[] = []
  /** Connections with data in transit. */
  readonly #pumping = new Set<Sink>()
  readonly #gateway: GroupWatchChecker | null
  #connection = 0
  #at = 0
  #isInSnapshot = false
  #sink: Sink | null = null
  #heardMs = 0
  #rest = ''
  lines = 0

  constructor(options: WatchClientOptions) {
    const { group, oracle } = options
    this.#options = options
    this.#gateway =
      group === undefined
        ? null
        : new GroupWatchChecker(group, (at) => oracle.configAt(at).values())
  }

  /** The last complete revision. An incomplete snapshot does not count. */
  get revision(): number {
    return this.#at
  }

  start(): void {
    const { timeline } = this.#options
    this.#connect()
    const look = (): void => {
      timeline.after(SILENCE_MS_MAX / 4, '', () => {
        if (timeline.nowMs - this.#heardMs > SILENCE_MS_MAX) this.#reconnect('is not heard of')
        look()
      })
    }
    look()
  }

  /** The connection breaks. The client connects to another node. */
  breakOff(): void {
    this.#reconnect('breaks off')
  }

  /** All violations in the received lines. */
  check(): string[] {
    if (this.#gateway !== null) return this.#gateway.problems
    const changes = this.#options.oracle.revisions
    return checkWatch(this.#events, { changes })
  }

  #reconnect(why: string): void {
    const { timeline, random, name } = this.#options
    timeline.note(`${name} ${why} at ${this.#at}`)
    this.#connection++
    this.#heardMs = timeline.nowMs
    const sink = this.#sink
    this.#sink = null
    // The server notices that a little later.
    if (sink !== null) timeline.after(random.below(50), '', () => sink.destroy())
    timeline.after(5 + random.below(100), '', () => this.#connect())
  }

  #connect(): void {
    const { random, machines, network, name, timeline } = this.#options
    const all = machines()
    const machine = all[random.below(all.length)]
    if (machine === undefined) return
    const connection = ++this.#connection
    if (random.below(100) < this.habits.forgetsPercent) {
      this.#events.push({ type: 'forgot' })
      this.#at = 0
    }
    const from = this.#at === 0 ? null : this.#at
    const isGone = () => this.#connection !== connection
    this.#rest = ''
    this.#isInSnapshot = false
    const onRefused = (): void => {
      timeline.after(network.delayMs(), '', () => {
        if (!isGone()) this.#reconnect('is refused')
      })
    }
    network.send({
      from: name,
      to: machine.name,
      label: `${name}>${machine.name} watch ${from ?? ''}`,
      arrive: () => {
        const { life, nodeApi } = machine
        if (isGone()) return
        if (life === null || nodeApi === null) {
          onRefused()
          return
        }
        life.enter(() => {
          if (isGone()) return
          const sink: Sink = new Sink(life, () => this.#pump(machine, sink, connection))
          const onOpened = (): void => {
            if (isGone()) sink.destroy()
            else this.#sink = sink
          }
          const start = {
            from: from ?? undefined,
            group: this.#options.group,
            hash: this.#gateway?.hash ?? '',
          }
          nodeApi.watch(start, sink, isGone).then(onOpened, onRefused)
          life.onEnd(() => sink.destroy())
          this.#events.push({ type: 'open', from })
        })
      },
    })
  }

  /** Delivers one piece at a time to the client. */
  #pump(machine: Machine, sink: Sink, connection: number): void {
    if (this.#pumping.has(sink)) return
    const { timeline, network, random, name } = this.#options
    this.#pumping.add(sink)
    const step = (): void => {
      const isGone = this.#connection !== connection
      if (isGone || sink.isClosed || sink.isSpent) {
        this.#pumping.delete(sink)
        if (!isGone) this.#reconnect(sink.isClosed ? 'is cut off' : 'is at the end')
        return
      }
      if (network.isCut(machine.name, name)) {
        timeline.after(50, '', step)
        return
      }
      const piece = sink.take()
      if (piece === null) {
        this.#pumping.delete(sink)
        return
      }
      const delayMs = network.delayMs() + random.below(this.habits.readMsMax * 1_000) / 1_000
      timeline.after(delayMs, `${machine.name}>${name} ${piece.length} bytes`, () => {
        if (this.#connection === connection) this.#read(piece)
        step()
      })
    }
    timeline.after(network.delayMs(), '', step)
  }

  #read(piece: Buffer): void {
    const { random, oracle, timeline } = this.#options
    this.#heardMs = timeline.nowMs
    const lines = (this.#rest + piece.toString()).split('\n')
    this.#rest = lines.pop() ?? ''
    for (const text of lines) {
      const line = JSON.parse(text) as WatchLine
      this.lines++
      this.#events.push({ type: 'line', line, committed: oracle.newest })
      this.#take(line)
    }
    if (random.below(1_000) < this.habits.breaksOfThousand) this.#reconnect('has enough')
  }

  #take(line: WatchLine): void {
    this.#gateway?.take(line)
    if (line.type === 'bookmark' && this.#gateway !== null) this.#at = line.revision
    if (line.type === 'snapshot') this.#isInSnapshot = true
    if (line.type === 'snapshot-end') this.#isInSnapshot = false
    if (line.type === 'snapshot-end' || line.type === 'change') this.#at = line.revision
    if (line.type === 'change' && this.#isInSnapshot)
      this.#options.oracle.fail(`${this.#options.name} got a change inside a snapshot`)
  }
}
