import type { Operation } from '#control-plane/ports.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import type { WatchLine } from '#shared/protocols/watch-protocol.ts'
import { checkWatch, type WatchEvent } from '../checkers/watch-history.ts'
import type { Machine } from './machine.ts'
import type { ApiRequest, WriteBody } from './node-api.ts'
import { profileOf, type Profile } from './profiles.ts'
import { Sink } from './watch-client.ts'
import { World } from './world.ts'

/** A world without random faults. The test causes all failures. */
export async function calmWorld(
  machines: number,
  more: Partial<Pick<Profile, 'retention' | 'bounds' | 'idempotency'>> & {
    readonly seed?: number
  } = {},
): Promise<World> {
  const world = new World({ ...profileOf(0), seed: 1, ...more, machines, onLine: null })
  for (const machine of world.machines) machine.start()
  await until(world, 'a leader', () => world.leader !== null)
  await world.pass(200)
  return world
}

/** Lets time pass until a condition holds. Fails after `ms`. */
export async function until(
  world: World,
  what: string,
  isSo: () => boolean,
  ms = 20_000,
): Promise<void> {
  await world.pass(ms, isSo)
  if (!isSo()) throw new Error(`${what}: not within ${ms} ms`)
}

export function leaderOf(world: World): Machine {
  const { leader } = world
  if (leader === null) throw new Error('nobody leads')
  return leader
}

/** A machine that does not lead. */
export function followerOf(world: World): Machine {
  const [follower] = othersOf(world, leaderOf(world))
  if (follower === undefined) throw new Error('nobody follows')
  return follower
}

/** All machines except one. */
function othersOf(world: World, one: Machine): readonly Machine[] {
  return world.machines.filter((machine) => machine !== one)
}

/** Cuts one machine off from the others, in both directions. */
export function isolate(world: World, one: Machine): void {
  for (const other of othersOf(world, one)) {
    world.network.cut(one.name, other.name, 'drop')
    world.network.cut(other.name, one.name, 'drop')
  }
}

/** The part of a response that tests check. */
type Written = { readonly status: number; readonly revision: number }

let ops = 0

/** Writes through the leader. */
export function put(world: World, name: string): Promise<Written> {
  return send(world, leaderOf(world), putRequest(name))
}

/** A write of one definition. It may be sent more than once. */
export function putRequest(name: string): ApiRequest {
  const op = `op-${++ops}`
  const parsed = parseDefinition({
    kind: 'Api',
    name,
    labels: { op },
    spec: {
      routes: [{ path: `/${name}/` }],
      upstream: { targets: [{ url: 'http://127.0.0.1:9000' }] },
    },
  })
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues))
  return writeRequest(op, { op: 'put', definition: parsed.value, ifRevision: null })
}

/** Deletes through the leader. */
export function remove(world: World, name: string): Promise<Written> {
  const operation = { op: 'delete', kind: 'Api', name, ifRevision: null } as const
  return send(world, leaderOf(world), writeRequest(`op-${++ops}`, operation))
}

function writeRequest(op: string, operation: Operation): ApiRequest {
  const body: WriteBody = { operations: [operation], message: op }
  return {
    type: 'write',
    method: 'POST',
    target: '/v1/transactions',
    headers: { 'idempotency-key': op },
    body: Buffer.from(JSON.stringify(body)),
  }
}

/** Sends a request to a node, and waits for the response. */
export function send(world: World, to: Machine, request: ApiRequest): Promise<Written> {
  const { nodeApi } = to
  if (nodeApi === null) throw new Error(`${to.name} is not there`)
  return outcome(world, nodeApi.answer(request, 'op'))
}

/** Lets time pass until a promise is settled. */
export async function outcome<T>(world: World, promise: Promise<T>): Promise<T> {
  let isSettled = false
  const onSettled = (): void => {
    isSettled = true
  }
  promise.then(onSettled, onSettled)
  await until(world, 'it is answered', () => isSettled)
  return promise
}

/** Writes this many revisions, one after another. */
export async function putMany(world: World, count: number): Promise<void> {
  for (let at = 0; at < count; at++) await put(world, `k${at % 3}`)
}

/** One watch on one node. The test decides when it reads. */
export class DirectedWatch {
  readonly lines: WatchLine[] = []
  /** The error that refused the watch, or null. */
  refusal: unknown = null
  /** Whether it reads incoming data. */
  isReading = true
  readonly #world: World
  readonly #sink: Sink
  readonly #events: WatchEvent[] = []
  #rest = ''

  constructor(world: World, machine: Machine, from?: number, group?: string) {
    const { life, nodeApi } = machine
    if (life === null || nodeApi === null) throw new Error(`${machine.name} is not there`)
    this.#world = world
    this.#sink = new Sink(life, () => this.#wake())
    if (from !== undefined) this.#pretend(from)
    this.#events.push({ type: 'open', from: from ?? null })
    nodeApi

      .watch({ from, group }, this.#sink, () => false)
      .catch((error: unknown) => {
        this.refusal = error
      })
  }

  get types(): readonly string[] {
    return this.lines.map(({ type }) => type)
  }

  /** The revision of the last change or snapshot. */
  get revision(): number {
    const last = this.lines.findLast(({ type }) => type === 'change' || type === 'snapshot-end')
    return last !== undefined && 'revision' in last ? last.revision : 0
  }

  /** The node has closed the watch. */
  get isEnded(): boolean {
    return this.#sink.isEnded
  }

  takeAll(): void {
    while (this.#sink.writableLength > 0) this.takeOne()
  }

  /** Reads one waiting piece. */
  takeOne(): void {
    const piece = this.#sink.take()
    if (piece === null) return
    const texts = (this.#rest + piece.toString()).split('\n')
    this.#rest = texts.pop() ?? ''
    for (const text of texts) {
      const line = JSON.parse(text) as WatchLine
      this.lines.push(line)
      this.#events.push({ type: 'line', line, committed: this.#world.oracle.newest })
    }
  }

  /** All violations in the received lines. */
  problems(): readonly string[] {
    return checkWatch(this.#events, { changes: this.#world.oracle.revisions })
  }

  /** Starts as if it had already seen everything up to this revision. */
  #pretend(revision: number): void {
    const { oracle } = this.#world
    const known = Math.min(revision, oracle.newest)
    const definitions = [...oracle.configAt(known).values()]
    const hash = oracle.revision(known)?.hash ?? ''
    const line = (given: WatchLine): void => {
      this.#events.push({ type: 'line', line: given, committed: oracle.newest })
    }
    if (known !== revision) return
    this.#events.push({ type: 'open', from: null })
    line({ type: 'snapshot', revision, count: definitions.length })
    for (const definition of definitions) line({ type: 'definition', definition })
    line({ type: 'snapshot-end', revision, hash })
  }

  #wake(): void {
    if (!this.isReading) return
    this.#world.timeline.after(0.1, '', () => {
      while (this.isReading && this.#sink.writableLength > 0) this.takeOne()
    })
  }
}
