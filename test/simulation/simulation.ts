import { describeError } from '#shared/base/errors.ts'
import { Random } from '#shared/base/random.ts'
import { HistoryRecorder } from '../checkers/history.ts'
import { checkLinearizability } from '../checkers/linearizability.ts'
import { checkRevisions } from '../checkers/revisions.ts'
import { Client } from './client.ts'
import { Meter, METERED, usedOn, type Ledger } from './meter.ts'
import { profileOf, type Profile } from './profiles.ts'
import { WatchClient } from './watch-client.ts'
import { Weather } from './weather.ts'
import { World } from './world.ts'
import { PLACED_GROUPS } from '../checkers/group-view.ts'

/** The result of a run. */
export type Outcome = {
  readonly seed: number
  readonly profile: string
  /** Equal runs have equal digests. */
  readonly digest: string
  /** Describes the failure; null if there is none. */
  readonly failure: string | null
  readonly steps: number
  readonly revisions: number
  readonly calls: number
  readonly watchLines: number
}

/** Receives events during a run. */
export type Listeners = {
  /** Every line of the trace. */
  readonly onLine: ((line: string) => void) | null
  /** Requests of clients and their responses. Each one is a line of a history file. */
  readonly onOperation: (line: string) => void
}

const NOBODY: Listeners = { onLine: null, onOperation() {} }

/** Watchers that follow one group each. */
const GATEWAYS = 2
/** The time in which a healthy cluster must agree, including one write and all watchers. */
const CALM_MS_MAX = 30_000
const METERS = 2

/** One run of a whole cluster with clients and watchers. The seed decides everything. */
export async function simulate(seed: number, listeners: Listeners = NOBODY): Promise<Outcome> {
  const profile = profileOf(seed)
  const run = new Run(seed, profile, listeners)
  const failure = await run.run().then(
    () => null,
    (error: unknown) => (error instanceof Error ? (error.stack ?? error.message) : String(error)),
  )
  const { world, recorder, watchers } = run
  const { digest } = world.timeline
  if (failure !== null) world.timeline.note(`FAILED: ${failure}`)
  return {
    seed,
    profile: profile.name,
    digest,
    failure,
    steps: world.timeline.steps,
    revisions: world.oracle.newest,
    calls: recorder.history.length,
    watchLines: watchers.reduce((sum, { lines }) => sum + lines, 0),
  }
}

class Run {
  readonly world: World
  readonly recorder: HistoryRecorder
  readonly clients: readonly Client[]
  readonly watchers: readonly WatchClient[]
  readonly #profile: Profile
  readonly #weather: Weather
  /** Creates the Consumer that the meters count for. */
  readonly #founder: Client
  readonly #meters: readonly Meter[]
  readonly #ledger: Ledger = { told: 0, answered: 0 }
  #isCalm = false

  constructor(seed: number, profile: Profile, { onLine, onOperation }: Listeners) {
    this.#profile = profile
    this.world = new World({ ...profile, seed, onLine })
    const { timeline, network, oracle } = this.world
    this.recorder = new HistoryRecorder(() => timeline.nowMs, onOperation)
    const around = { timeline, network, oracle, machines: () => this.world.machines }
    const { recorder } = this
    const client = (name: string, random: Random) =>
      new Client({ ...around, random, recorder, name, keys: profile.keys, pauseMsMax: 30 })
    this.clients = Array.from({ length: profile.clients }, (_, at) =>
      client(`c${at + 1}`, new Random(seed * 31 + at)),
    )
    this.#founder = client('c0', new Random(seed * 41))
    this.#meters = Array.from({ length: METERS }, (_, at) => {
      const random = new Random(seed * 43 + at)
      return new Meter({ ...around, random, ledger: this.#ledger, name: `m${at + 1}` })
    })
    this.watchers = Array.from({ length: profile.watchers + GATEWAYS }, (_, at) => {
      const group =
        at < profile.watchers ? undefined : PLACED_GROUPS[(seed + at) % PLACED_GROUPS.length]
      return new WatchClient({
        ...around,
        group,
        random: new Random(seed * 37 + at),
        name: `w${at + 1}`,
      })
    })
    this.#weather = new Weather(this.world, profile, this.watchers)
  }

  async run(): Promise<void> {
    const { world, clients, watchers } = this
    for (const machine of world.machines) machine.start()
    for (const watcher of watchers) watcher.start()
    for (const client of clients) client.start()
    await world.pass(600)
    this.#count()
    this.#weather.begin()
    await world.pass(this.#profile.stormMs)
    this.#weather.end()
    await this.#calm()
    this.#check()
  }

  /** Starts counting once every member supports Consumers. That may never happen. */
  #count(): void {
    const { timeline, oracle } = this.world
    const onWritten = (isThere: boolean): void => {
      if (isThere) for (const meter of this.#meters) meter.start()
      else if (!this.#isCalm) timeline.after(500, '', () => this.#count())
    }
    const onError = (error: unknown): void => oracle.fail(describeError(error))
    this.#founder.establish(METERED).then(onWritten, onError)
  }

  /** Liveness: without faults the nodes elect a leader, accept a write, and reach the same state. */
  async #calm(): Promise<void> {
    const { world, clients } = this
    this.#isCalm = true
    for (const each of [this.#founder, ...clients, ...this.#meters]) each.stop()
    const last = clients[0]
    let isWritten = false
    let isAsking = false
    const onWritten = (isDone: boolean): void => {
      isWritten = isDone
      isAsking = false
    }
    const onError = (error: unknown): void => world.oracle.fail(describeError(error))
    const isCalm = (): boolean => {
      if (!isWritten && !isAsking && last !== undefined && world.leader !== null) {
        isAsking = true
        last.writeOnce().then(onWritten, onError)
      }
      return isWritten && this.#disagreement() === null
    }
    // Pending requests end on their own.
    await world.pass(5_000)
    await world.pass(CALM_MS_MAX, isCalm)
    if (!isWritten) throw new Error('liveness: no write succeeds after the storm')
    const disagreement = this.#disagreement()
    if (disagreement !== null) throw new Error(`liveness: ${disagreement}`)
  }

  /** Describes a node or watcher that has not reached the leader's state; null if all have. */
  #disagreement(): string | null {
    const { world, watchers } = this
    const node = world.leader?.node
    if (node === undefined || node === null) return 'nobody leads'
    const { revision, hash } = node.state
    if (revision !== world.oracle.newest) return `the leader is at ${revision}`
    for (const { name } of node.status().members) {
      const member = world.machines.find((machine) => machine.name === name)?.node ?? null
      if (member === null) return `member ${name} is not there`
      const { state } = member
      if (state.revision !== revision || state.hash !== hash)
        return `${name} is at ${state.revision}`
      const used = usedOn(member)
      if (used !== this.#ledger.told) return `${name} counts ${used} of ${this.#ledger.told} uses`
    }
    const behind = watchers.find((watcher) => watcher.revision !== revision)
    return behind === undefined ? null : `a watcher is at ${behind.revision}, not at ${revision}`
  }

  #check(): void {
    const { world, recorder, clients, watchers } = this
    const { oracle } = world
    for (const { acknowledged } of [this.#founder, ...clients])
      for (const { op, revision } of acknowledged) oracle.checkAcknowledged(op, revision)
    if (oracle.failure !== null) throw oracle.failure
    const committed = oracle.revisions.map(({ revision, changes }) => ({
      revision,
      changes: changes.map((change) => {
        const isPut = change.op === 'put'
        const { name } = isPut ? change.definition : change
        return { key: name, value: isPut ? (change.definition.labels?.['op'] ?? null) : null }
      }),
    }))
    const problems = checkRevisions(recorder.history, committed, { isComplete: true })
    const verdict = checkLinearizability(recorder.history)
    if (verdict.verdict !== 'linearizable') problems.push(`${verdict.key}: ${verdict.detail}`)
    for (const [at, watcher] of watchers.entries())
      for (const problem of watcher.check()) problems.push(`w${at + 1}: ${problem}`)
    if (problems.length > 0) throw new Error(problems.slice(0, 10).join('\n'))
  }
}
