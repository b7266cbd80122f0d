import { type ApiBounds, FORWARD_MS_MAX } from '#control-plane/api/bounds.ts'
import type { ResponseContent } from '#control-plane/api/response.ts'
import { NOT_CONNECTED, type ForwardedRequest } from '#control-plane/api/cluster/forward.ts'
import type { Node } from '#control-plane/node/node.ts'
import type { WindowBounds } from '#control-plane/state-machine/idempotency.ts'
import type { Retention } from '#control-plane/storage/history/retention.ts'
import { describeError, isRaftwayError } from '#shared/base/errors.ts'
import { OWN_RELEASE, type Release } from '#shared/base/features.ts'
import { Random } from '#shared/base/random.ts'
import type { Life, Pace } from './life.ts'
import { Machine, type Beginning, type Surroundings, type Witness } from './machine.ts'
import { Network } from './network.ts'
import { Oracle } from './oracle.ts'
import { Timeline } from './timeline.ts'
import type { DiskStep } from './virtual-disk.ts'
import type { Listener } from './virtual-transport.ts'
import { exchange } from './way-to-node.ts'

/** Facts about a machine that the machine itself does not know. */
export type MachineRecord = {
  /** One bit on its disk was flipped. */
  isRotten: boolean
  /** Its disk is lost, or its membership has ended. It never restarts. */
  isGone: boolean
  /** The operator has requested its removal. */
  isLeaving: boolean
  /** Its disk was full, now or earlier. */
  wasFull: boolean
}

export type WorldOptions = {
  readonly seed: number
  readonly machines: number
  readonly retention: Retention
  readonly bounds: Partial<ApiBounds>
  readonly idempotency: WindowBounds
  readonly pace: Pace
  /** The version of the founders. */
  readonly release: Release
  readonly onLine: ((line: string) => void) | null
}

/** Longest time until a crashed machine restarts. Milliseconds. */
const RESTART_MS_MAX = 1_500

/** A peer address that is resolved on each use, like a DNS name. */
const BY_NAME = ':by-name'

/** Machines, a network, and an oracle. The seed decides everything. */
export class World implements Surroundings {
  readonly timeline: Timeline
  readonly random: Random
  readonly network: Network
  readonly oracle: Oracle
  readonly retention: Retention
  readonly bounds: Partial<ApiBounds>
  readonly idempotency: WindowBounds
  readonly pace: Pace
  readonly witness: Witness
  readonly #release: Release
  readonly #machines: Machine[] = []
  readonly #records = new Map<Machine, MachineRecord>()
  #names = 0

  constructor(options: WorldOptions) {
    this.timeline = new Timeline(options.onLine)
    this.random = new Random(options.seed)
    this.network = new Network(this.timeline, new Random(options.seed ^ 0x5eed))
    this.oracle = new Oracle(() => this.timeline.nowMs, options.idempotency.keysMax)
    this.retention = options.retention
    this.bounds = options.bounds
    this.idempotency = options.idempotency
    this.pace = options.pace
    this.#release = options.release
    this.witness = this.#makeWitness()
    this.#found(options.machines)
  }

  /** Machines that are not permanently lost. */
  get machines(): readonly Machine[] {
    return this.#machines.filter((machine) => !this.recordOf(machine).isGone)
  }

  /** The leader of the newest term, if a process knows that it leads. */
  get leader(): Machine | null {
    const leaders = this.machines.filter(({ node }) => node?.isLeader ?? false)
    const termOf = ({ node }: Machine) => node?.status().term ?? 0
    return leaders.toSorted((a, b) => termOf(b) - termOf(a))[0] ?? null
  }

  recordOf(machine: Machine): MachineRecord {
    const known = this.#records.get(machine)
    if (known === undefined) throw new RangeError(`${machine.name} is of another world`)
    return known
  }

  /**
   * Adds a machine with an empty disk that joins the cluster. It runs the version of the founders, or the newest one.
   */
  addMachine(): Machine {
    const added = this.#make({ type: 'join', peers: this.seeds(), replaces: null })
    if (this.random.below(2) === 0) added.release = OWN_RELEASE
    return added
  }

  /** A machine whose disk is lost restarts with an empty one and its old name, and asks to replace the old member. */
  replaceMachine(old: Machine): Machine {
    const { id: replaces, name } = old
    return this.#make({ type: 'join', peers: this.seeds(), replaces }, name)
  }

  /** Restarts a machine after a while, unless it is permanently lost by then. */
  restart(machine: Machine): void {
    this.timeline.after(20 + this.random.below(RESTART_MS_MAX), '', () => {
      if (!machine.isUp && !this.recordOf(machine).isGone) machine.start()
    })
  }

  /** Lets time pass. Throws violations that the oracle found. */
  async pass(ms: number, isOver: () => boolean = () => false): Promise<void> {
    const { oracle, timeline } = this
    await timeline.run({
      untilMs: timeline.nowMs + ms,
      isOver: () => oracle.failure !== null || isOver(),
      afterEach: () => {},
    })
    if (oracle.failure !== null) throw oracle.failure
  }

  seeds(): readonly string[] {
    return this.machines.map(({ name }) => `${name}${BY_NAME}`)
  }

  listenerAt(peer: string): Listener | null {
    const isThere = (machine: Machine): boolean =>
      machine.isUp && (machine.peer === peer || `${machine.name}${BY_NAME}` === peer)
    return this.#machines.find(isThere)?.listener ?? null
  }

  machineAt(peer: string): string {
    return peer.slice(0, peer.indexOf(':'))
  }

  forward(from: Machine, life: Life, request: ForwardedRequest): Promise<ResponseContent> {
    const { network } = this
    const { origin, method, target, headers, body, signal } = request
    const to = this.machines.find(({ api }) => api === origin)
    return new Promise((resolve, reject) => {
      const broken = (code: string) =>
        reject(Object.assign(new Error(`forwarding failed: ${code}`), { code }))
      if (to === undefined || method !== 'POST') return broken('ENOTFOUND')
      const cancel = life.after(FORWARD_MS_MAX, () => broken('UND_ERR_HEADERS_TIMEOUT'))
      signal.addEventListener('abort', () => {
        cancel()
        broken('UND_ERR_ABORTED')
      })
      const label = `forwarded ${headers['idempotency-key'] ?? ''}`
      const forwarded = { type: 'write', method, target, headers, body } as const
      exchange({ network, from: from.name, to, label, request: forwarded }, (outcome) =>
        life.enter(() => {
          cancel()
          if (outcome.type === 'answered') resolve(outcome.answer)
          else broken(outcome.type === 'refused' ? NOT_CONNECTED : 'UND_ERR_SOCKET')
        }),
      )
    })
  }

  #found(count: number): void {
    const founders: Machine['address'][] = []
    for (let at = 0; at < count; at++) this.#make({ type: 'found', founders })
    founders.push(...this.#machines.map(({ address }) => address))
  }

  #make(beginning: Beginning, given?: string): Machine {
    const id = ++this.#names
    const name = given ?? `n${id}`
    const machine = new Machine(this, { name, id, beginning, release: this.#release })
    this.#machines.push(machine)
    this.#records.set(machine, {
      isRotten: false,
      isGone: false,
      isLeaving: false,
      wasFull: false,
    })
    return machine
  }

  #makeWitness(): Witness {
    const { oracle } = this
    return {
      onMessage: (machine, message) => oracle.onMessage(machine, message),
      onStart: (machine: Machine, node: Node) => oracle.onStart(machine, node),
      onExit: (machine, error) => this.#onExit(machine, error),
      onDamage: (machine) => this.#onDamage(machine),
      onMembership: (index, confState) => oracle.onMembership(index, confState),
      diskWitness: (machine) => {
        oracle.onBoot(machine)
        return {
          onStep: (step) => onStep(machine, step, () => this.restart(machine)),
          onWritten: (batch) => oracle.onWritten(machine, batch),
          onSynced: () => oracle.onSynced(machine),
          onLogWritten: (segment, at) => oracle.onLogWritten(machine, { segment, at }),
          onLogSynced: () => oracle.shadowOf(machine).syncLog(),
        }
      },
    }
  }

  /** The expected reasons for an ended process, and the operator's reaction. */
  #onExit(machine: Machine, error: unknown): void {
    const record = this.recordOf(machine)
    if (isRaftwayError(error, 'MEMBER_REMOVED') && record.isLeaving) {
      record.isGone = true
    } else if (isRaftwayError(error, 'STORAGE_CORRUPT') && record.isRotten) {
      this.#lose(machine)
    } else if (record.wasFull && isOfTheDisk(error)) {
      this.restart(machine)
    } else if (isRaftwayError(error, 'STOPPING')) {
      this.restart(machine)
    } else {
      this.oracle.fail(`${machine.name} ended: ${describeError(error)}\n${stackOf(error)}`)
    }
  }

  /** A disk is permanently lost. Either the machine replaces itself, or the operator adds another one. */
  #lose(machine: Machine): void {
    this.recordOf(machine).isGone = true
    if (this.random.below(2) === 0) return
    const again = this.replaceMachine(machine)
    this.timeline.note(`* ${again.name} comes back with an empty disk`)
    again.start()
  }

  /** The operator removes a machine whose log reports a damaged disk. */
  #onDamage(machine: Machine): void {
    const record = this.recordOf(machine)
    if (!record.isRotten) {
      this.oracle.fail(`${machine.name} finds its disk damaged, and nobody has touched it`)
      return
    }
    this.timeline.after(0, '', () => {
      if (record.isGone) return
      machine.crash('process')
      this.#lose(machine)
    })
  }
}

function onStep(machine: Machine, step: DiskStep, restart: () => void): void {
  const { armed } = machine
  if (armed === null || armed.step !== step || --armed.left > 0) return
  machine.crash(armed.crash)
  restart()
}

function isOfTheDisk(error: unknown): boolean {
  if (isRaftwayError(error, 'STORAGE_FAILED')) return true
  if (!(error instanceof Error)) return false
  return ('code' in error && error.code === 'ENOSPC') || isOfTheDisk(error.cause)
}

function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? '') : ''
}
