import type { ResponseContent } from '#control-plane/api/response.ts'
import type { HistoryRecord, Operation } from '#control-plane/ports.ts'
import type { Ending, HistoryRecorder } from '../checkers/history.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { Random } from '#shared/base/random.ts'
import { deleteKey, kindOfKey, mayBeRefused, putKey } from './keys.ts'
import type { Machine } from './machine.ts'
import type { Network } from './network.ts'
import { clientOf, type ApiRequest, type WriteBody } from './node-api.ts'
import type { Oracle } from './oracle.ts'
import type { Timeline } from './timeline.ts'
import { ask, bodyOf, type Reply } from './way-to-node.ts'

const ATTEMPTS_MAX = 5

export type ClientOptions = {
  readonly name: string
  readonly timeline: Timeline
  readonly network: Network
  readonly random: Random
  readonly oracle: Oracle
  readonly recorder: HistoryRecorder
  readonly machines: () => readonly Machine[]
  readonly keys: number
  /** Longest pause between two requests. Milliseconds. */
  readonly pauseMsMax: number
}

/** The final result of a request, after all its attempts. */
type Outcome = {
  readonly answer: ResponseContent | null
  readonly operations: readonly Operation[]
  /** An earlier attempt had an unknown result. */
  readonly isUncertain: boolean
}

/** Sends one request after another to any node, and records the responses. */
export class Client {
  readonly #options: ClientOptions
  #calls = 0
  #isStopped = false
  /** The last seen revision of each key, used for guards. */
  readonly #seen = new Map<string, number>()
  /** Acknowledged writes: label and revision. */
  readonly acknowledged: { readonly op: string; readonly revision: number }[] = []

  constructor(options: ClientOptions) {
    this.#options = options
  }

  start(): void {
    this.#next()
  }

  stop(): void {
    this.#isStopped = true
  }

  /** One write that must succeed. Resolves with whether it did. */
  writeOnce(): Promise<boolean> {
    const op = this.#op()
    const name = this.#key()
    return this.#writeAs(op, name, this.#put(name, op))
  }

  /** Like `write`, for a key and a credential that no other client uses. */
  establish(name: string): Promise<boolean> {
    const op = this.#op()
    return this.#writeAs(op, name, putKey(name, op, { ifRevision: null, isContested: false }))
  }

  async #writeAs(op: string, name: string, operation: Operation): Promise<boolean> {
    const ending = this.#invoke({ op: 'put', key: name, value: op })
    const outcome = await this.#write(op, [operation])
    this.#settleWrite([ending], outcome, op)
    return outcome.answer?.status === 200
  }

  #next(): void {
    const { timeline, random, pauseMsMax } = this.#options
    timeline.after(random.below(pauseMsMax * 1_000) / 1_000, '', () => {
      if (this.#isStopped) return
      // The client handles its own errors. Violations are reported by the oracle.
      this.#act().then(
        () => this.#next(),
        (error: unknown) => this.#options.oracle.fail(`client: ${String(error)}`),
      )
    })
  }

  async #act(): Promise<void> {
    const dice = this.#options.random.below(100)
    if (dice < 30) await this.#read(false)
    else if (dice < 38) await this.#read(true)
    else if (dice < 62) await this.writeOnce()
    else if (dice < 80) await this.#guardedPut()
    else if (dice < 88) await this.#delete()
    else if (dice < 94) await this.#transaction()
    else if (dice < 97) await this.#readPast()
    else await this.#readHistory()
  }

  async #guardedPut(): Promise<void> {
    const name = this.#key()
    const op = this.#op()
    const ifRevision = this.#seen.get(name) ?? 0
    const ending = this.#invoke({ op: 'cas', key: name, value: op, ifRevision })
    const outcome = await this.#write(op, [this.#put(name, op, ifRevision)])
    this.#settleWrite([ending], outcome, op)
    this.#look(name, outcome)
  }

  async #delete(): Promise<void> {
    const name = this.#key()
    const ifRevision = this.#seen.get(name)
    const isGuarded =
      ifRevision !== undefined && ifRevision > 0 && this.#options.random.below(2) === 0
    const guard = isGuarded ? ifRevision : null
    const op = this.#op()
    const ending = this.#invoke({
      op: 'delete',
      key: name,
      ...(guard === null ? {} : { ifRevision: guard }),
    })
    const outcome = await this.#write(op, [deleteKey(name, guard)])
    this.#settleWrite([ending], outcome, null)
    this.#look(name, outcome)
  }

  /** Two keys in one write. */
  async #transaction(): Promise<void> {
    const { keys, random } = this.#options
    const first = random.below(keys)
    const names = [first, (first + 1 + random.below(keys - 1)) % keys].map((at) => `k${at}`)
    const op = this.#op()
    const endings = names.map((name, at) =>
      this.#invoke({ op: 'put', key: name, value: op }, `${this.#options.name}/${at}`),
    )
    const outcome = await this.#write(
      op,
      names.map((name) => this.#put(name, op)),
    )
    this.#settleWrite(endings, outcome, op)
  }

  async #read(isStale: boolean): Promise<void> {
    const { oracle } = this.#options
    const name = this.#key()
    const kind = kindOfKey(name)
    const ending = isStale ? null : this.#invoke({ op: 'get', key: name })
    const { answer } = await this.#ask(
      this.#machine(),
      { type: 'read', kind, name, isStale },
      'read',
    )
    if (answer === null || answer.status !== 200) {
      ending?.fail(null)
      return
    }
    const { definition } = bodyOf(answer) as { readonly definition: Definition | null }
    const agreed = oracle.definitionAt(definitionKey(kind, name), answer.revision)
    const [read, expected] = [definition, agreed].map((one) => JSON.stringify(one))
    oracle.expectEqual(read, expected, `${name} as read at revision ${answer.revision}`)
    this.#seen.set(name, definition?.revision ?? 0)
    ending?.ok({
      value: definition?.labels?.['op'] ?? null,
      revision: definition?.revision ?? null,
    })
  }

  /** Reads the whole config at a past revision. */
  async #readPast(): Promise<void> {
    const { oracle, random } = this.#options
    const machine = this.#machine()
    const newest = machine.node?.state.revision ?? 0
    const revision = Math.max(0, newest - random.below(30))
    const { answer } = await this.#ask(machine, { type: 'config', revision }, 'past')
    if (answer === null || answer.status !== 200) return this.#checkRefusal(answer, machine)
    const { definitions } = bodyOf(answer) as { readonly definitions: readonly Definition[] }
    const found = JSON.stringify(definitions.toSorted(byName))
    const expected = JSON.stringify([...oracle.configAt(revision).values()].toSorted(byName))
    oracle.expectEqual(found, expected, `config at revision ${revision} on ${machine.name}`)
  }

  async #readHistory(): Promise<void> {
    const { oracle, random } = this.#options
    const machine = this.#machine()
    const newest = machine.node?.state.revision ?? 0
    const after = Math.max(0, newest - random.below(30))
    const request = { type: 'history', after, limit: 1 + random.below(10) } as const
    const { answer } = await this.#ask(machine, request, 'history')
    if (answer === null || answer.status !== 200) return this.#checkRefusal(answer, machine)
    const { items } = bodyOf(answer) as {
      readonly items: readonly (Pick<HistoryRecord, 'revision' | 'origin' | 'message'> & {
        readonly changes: readonly Kept[]
      })[]
    }
    for (const [at, { revision, changes, origin, message }] of items.entries()) {
      const writer = origin?.address ?? ''
      if (writer.startsWith('c'))
        oracle.expectEqual(writer, clientOf(message ?? ''), `who wrote revision ${revision}`)
      oracle.expectEqual(revision, after + 1 + at, `history after ${after} on ${machine.name}`)
      const found = JSON.stringify(changes.map(asChange))
      oracle.expectEqual(found, oracle.revision(revision)?.text, `history of ${revision}`)
    }
  }

  /** Only compacted revisions may be refused. */
  #checkRefusal(answer: ResponseContent | null, machine: Machine): void {
    if (answer === null) return
    const { code } = bodyOf(answer) as { readonly code?: string }
    const isUsual = ['REVISION_COMPACTED', 'REVISION_NOT_FOUND', 'NOT_FORMED', 'STORAGE_CORRUPT']
    if (code === undefined || !isUsual.includes(code))
      this.#options.oracle.fail(`${machine.name} refused the past with ${code ?? answer.status}`)
  }

  async #write(op: string, operations: readonly Operation[]): Promise<Outcome> {
    const { random } = this.#options
    const body = Buffer.from(JSON.stringify({ operations, message: op } satisfies WriteBody))
    const request: ApiRequest = {
      type: 'write',
      method: 'POST',
      target: '/v1/transactions',
      headers: { 'idempotency-key': op },
      body,
    }
    let isUncertain = false
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
      const { answer, isRefused } = await this.#ask(this.#machine(), request, `write ${op}`)
      const code = answer === null ? null : codeOf(answer)
      if (code === 'INTERNAL') this.#options.oracle.fail(`a node failed at ${op}`)
      const isOver = answer !== null && answer.status !== 503 && answer.status !== 504
      if (isOver) {
        // A repeat after a received response must give the same response.
        if (answer.status === 200 && random.below(10) === 0) await this.#repeat(request, answer)
        return { answer, operations, isUncertain }
      }
      if (code === 'WRITE_UNCERTAIN' || code === 'TIMEOUT' || (answer === null && !isRefused))
        isUncertain = true
      await this.#pause(20 + random.below(200))
      if (this.#isStopped && attempt > 1) break
    }
    return { answer: null, operations, isUncertain }
  }

  async #repeat(request: ApiRequest, first: ResponseContent): Promise<void> {
    const { answer } = await this.#ask(this.#machine(), request, 'repeat')
    if (answer === null || answer.status !== 200) return
    this.#options.oracle.expectEqual(answer.revision, first.revision, 'the response to a repeat')
  }

  #settleWrite(endings: readonly Ending[], outcome: Outcome, op: string | null): void {
    const { answer, operations, isUncertain } = outcome
    for (const ending of endings) {
      if (answer?.status === 200) ending.ok({ revision: answer.revision })
      else if (isUncertain || (answer !== null && answer.status >= 500)) ending.info()
      else if (answer === null) ending.fail(null)
      else {
        const conflict = bodyOf(answer) as { readonly currentRevision?: number }
        const { currentRevision } = conflict
        const code = codeOf(answer)
        // Without a guard no state can refuse a write.
        const isGuard = code === 'REVISION_CONFLICT'
        ending.fail(isGuard ? (currentRevision ?? null) : null, code ?? String(answer.status))
        if (!isGuard && code !== 'DEFINITION_NOT_FOUND' && !mayBeRefused(operations, code))
          this.#options.oracle.fail(`a write was refused with ${code ?? answer.status}`)
      }
    }
    if (answer?.status === 200 && op !== null)
      this.acknowledged.push({ op, revision: answer.revision })
  }

  /** Remembers what a guarded write revealed about its key. */
  #look(name: string, { answer }: Outcome): void {
    if (answer === null) return
    const { currentRevision } = bodyOf(answer) as { readonly currentRevision?: number }
    if (currentRevision !== undefined) this.#seen.set(name, currentRevision)
    else if (answer.status === 200) this.#seen.set(name, answer.revision)
  }

  #ask(to: Machine, request: ApiRequest, label: string): Promise<Reply> {
    const { network, timeline, name } = this.#options
    return ask({ network, timeline, from: name, to, label, request })
  }

  #invoke(
    call: {
      readonly op: 'put' | 'cas' | 'delete' | 'get'
      readonly key: string
      readonly value?: unknown
      readonly ifRevision?: number
    },
    process = this.#options.name,
  ): Ending {
    return this.#options.recorder.invoke({ process, ...call })
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#options.timeline.after(ms, '', resolve)
    })
  }

  #op(): string {
    return `${this.#options.name}-${++this.#calls}`
  }

  #put(name: string, op: string, ifRevision: number | null = null): Operation {
    return putKey(name, op, {
      ifRevision,
      isContested: this.#options.random.below(4) === 0,
      isPlaced: true,
    })
  }

  #key(): string {
    return `k${this.#options.random.below(this.#options.keys)}`
  }

  #machine(): Machine {
    const machines = this.#options.machines()
    const machine = machines[this.#options.random.below(machines.length)]
    if (machine === undefined) throw new RangeError('there is always a machine to ask')
    return machine
  }
}

type Kept = {
  readonly op: 'put' | 'delete'
  readonly kind: string
  readonly name: string
  readonly after: Definition | null
}

function asChange({ kind, name, after }: Kept): unknown {
  return after === null ? { op: 'delete', kind, name } : { op: 'put', definition: after }
}

function codeOf(answer: ResponseContent): string | null {
  const { code } = bodyOf(answer) as { readonly code?: string }
  return code ?? null
}

function byName(a: Definition, b: Definition): number {
  return a.name < b.name ? -1 : 1
}
