import type { DefinitionName } from '#gateway/base/definition-text.ts'
import { Secrets } from '#gateway/callers/secrets/secrets.ts'
import type { Attempt, Batch, Batches, BatchSender } from '#gateway/observe/delivery/batch.ts'
import type { Gather } from '#gateway/observe/delivery/delivery.ts'
import type { SupervisorHost } from '#gateway/process/extensions.ts'
import type { ConfigChange } from '#shared/definitions/config-watch.ts'
import { DEFAULT_TEAM, teamOf } from '#shared/definitions/ownership.ts'
import type { SinkSpec } from '../spec.ts'
import { batchBounds } from './batch-bounds.ts'
import type { OpenSinkOptions } from './open-sink.ts'
import { narrowBatch } from './select-records.ts'

/** Adds a destination of access records for each Sink. The supervisor closes them when it stops. */
export function start(host: SupervisorHost): void {
  const sinks = new Sinks(host)
  host.config.watch(['Sink', 'Secret'], (change) => sinks.adopt(change), { deletesOf: ['Api'] })
}

/** The Sinks of a config. Each receives the access records of this gateway, and has its own folder on disk. */
class Sinks {
  readonly #host: SupervisorHost
  readonly #secrets: Secrets
  /** The last known labels of APIs, for the records that remain when one is deleted. */
  readonly #labels = new Map<string, Labels>()
  readonly #destinations = new Map<string, SinkDestination>()

  constructor(host: SupervisorHost) {
    this.#host = host
    this.#secrets = new Secrets(host.options.sealKeys)
  }

  adopt({ puts, deletes }: ConfigChange<'Sink' | 'Secret', 'Api'>): void {
    const { deliveries } = this.#host
    // A Sink leaves the group together with its last API, and still needs that API's last records.
    const isWithApi = deletes.some(({ kind }) => kind === 'Api')
    const retired = deletes.flatMap(({ kind, name }) => {
      const known = kind === 'Sink' ? this.#destinations.get(name) : undefined
      if (known === undefined) return []
      this.#destinations.delete(name)
      if (isWithApi) return deliveries.retire(deliveryName(name, known.team))
      deliveries.disconnect(deliveryName(name, known.team))
      return []
    })
    // The names become that of a folder, so they are checked here too.
    for (const each of puts)
      if (each.kind === 'Sink' && /^[a-z0-9.-]+$/.test(each.name + teamOf(each)))
        this.#put(each.name, teamOf(each), each.spec)
    this.#secrets.adopt({ puts, deletes: retired.length === 0 ? deletes : [] })
    // `retire` never rejects.
    void Promise.all(retired).then(() => this.#forget(deletes))
  }

  /** Drops the Secrets and labels of deleted definitions, unless they have returned. */
  #forget(deletes: readonly DefinitionName[]): void {
    const gone = deletes.filter((each) => this.#host.findLabels(each) === null)
    this.#secrets.adopt({ puts: [], deletes: gone })
    for (const { kind, name } of gone) if (kind === 'Api') this.#labels.delete(name)
  }

  #put(name: string, team: string, spec: SinkSpec): void {
    const known = this.#destinations.get(name)
    if (known?.team === team) {
      known.change(spec)
      return
    }
    const { covers, deliveries, guard, options } = this.#host
    if (known !== undefined) deliveries.disconnect(deliveryName(name, known.team))
    const labelsOf = (api: string): Labels => this.#buildLabels(api)
    const dependencies = { gateway: options.name, guard, secrets: this.#secrets, labelsOf }
    const destination = new SinkDestination(spec, team, { ...dependencies, covers })
    this.#destinations.set(name, destination)
    deliveries.connect(
      deliveryName(name, team),
      `Sink/${name}`,
      destination,
      () => destination.gather,
    )
  }

  #buildLabels(name: string): Labels {
    const labels = this.#host.findLabels({ kind: 'Api', name })
    if (labels !== null) this.#labels.set(name, labels)
    return this.#labels.get(name)
  }
}

/** The table through which records enter the nodes' store in ClickHouse. */
const ANALYTICS_TABLE = 'raftway_incoming'

type Labels = Readonly<Record<string, string>> | undefined

/** The name of the delivery, used for its folder, metrics and the log. With the team in it, a Sink never finds the stored records of another team. */
function deliveryName(sink: string, team: string): string {
  return team === DEFAULT_TEAM ? `sink-${sink}` : `sink-${sink}@${team}`
}

type DestinationParts = OpenSinkOptions & Pick<SupervisorHost, 'covers'>

/** Sends to a Sink according to its current definition. */
class SinkDestination implements BatchSender {
  readonly team: string
  readonly #parts: DestinationParts
  warning: string | null = null
  #spec: SinkSpec
  #sender: Promise<BatchSender> | null = null

  constructor(spec: SinkSpec, team: string, parts: DestinationParts) {
    this.team = team
    this.#spec = spec
    this.#parts = parts
  }

  /** Such a Sink replaces the delivery to nodes, for all teams. */
  get isAnalyticsStore(): boolean {
    const table = this.#spec.clickhouse?.table.split('.').at(-1)
    return this.team === DEFAULT_TEAM && table === ANALYTICS_TABLE
  }

  get gather(): Gather {
    return batchBounds(this.#spec)
  }

  /** Applies a new definition. A batch in flight may be sent again. */
  change(spec: SinkSpec): void {
    if (JSON.stringify(spec) === JSON.stringify(this.#spec)) return
    this.#spec = spec
    void this.close()
  }

  narrow(batch: Batch): Batch | null {
    const { only } = this.#spec
    if (only === undefined && this.team === DEFAULT_TEAM) return batch
    const { covers, labelsOf } = this.#parts
    return narrowBatch(batch, only ?? {}, labelsOf, (api, atMs) => covers(this.team, api, atMs))
  }

  async send(batches: Batches, attempt: Attempt): Promise<void> {
    const spec = this.#spec
    this.#sender ??= import('./open-sink.ts').then(({ openSink }) => openSink(spec, this.#parts))
    const opening = this.#sender
    try {
      const sender = await opening
      await sender.send(batches, attempt)
      this.warning = sender.warning ?? null
    } catch (error) {
      // Retry a type whose library is missing: an operator may install it.
      if (this.#sender === opening) await opening.catch(() => (this.#sender = null))
      throw error
    }
  }

  /** Never rejects. */
  async close(): Promise<void> {
    const sender = this.#sender
    this.#sender = null
    await sender?.then(
      (opened) => opened.close(),
      () => {},
    )
  }
}
