import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import type { SinkSpec } from '#shared/definitions/sinks/sink.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { keyOf, nameOfText, type DefinitionName } from '../../base/definition-text.ts'
import { Secrets } from '../../callers/secrets/secrets.ts'
import type { Deliveries } from '../delivery/deliveries.ts'
import type { Attempt, Batch, Batches, BatchSender } from '../delivery/batch.ts'
import type { Gather } from '../delivery/delivery.ts'
import { batchBounds, openSink } from './open-sink.ts'
import { narrowBatch } from './select-records.ts'

const SINK = '{"kind":"Sink",'
const SECRET = '{"kind":"Secret",'

type SinksDependencies = {
  /** Name of the gateway. */
  readonly gateway: string
  readonly deliveries: Pick<Deliveries, 'connect' | 'disconnect' | 'retire' | 'forgetOthers'>
  /** Keys that decrypt the Secrets of Sinks. */
  readonly sealKeys: SealKeys
  readonly guard: TargetGuard
  /** Returns the canonical text of a definition that this gateway serves. */
  readonly textOf: (key: string) => string | undefined
}

/** The Sinks of a config. Each receives the access records of this gateway, and has its own folder on disk. */
export class Sinks {
  readonly #dependencies: SinksDependencies
  readonly #secrets: Secrets
  readonly #labels = new Map<string, { readonly text: string; readonly labels: Labels }>()
  readonly #destinations = new Map<string, SinkDestination>()
  #isFirst = true

  constructor(dependencies: SinksDependencies) {
    this.#dependencies = dependencies
    this.#secrets = new Secrets(dependencies.sealKeys)
  }

  /** Extracts Sinks and Secrets from changed definitions. The first call has all definitions. */
  adopt(puts: Iterable<string>, deletes: readonly DefinitionName[]): void {
    const { deliveries } = this.#dependencies
    const secrets: string[] = []
    // A Sink leaves the group together with its last API, and still needs that API's last records.
    const isWithApi = deletes.some(({ kind }) => kind === 'Api')
    const retired = deletes.flatMap(({ kind, name }) => {
      if (kind !== 'Sink' || !this.#destinations.delete(name)) return []
      if (isWithApi) return deliveries.retire(nameOf(name))
      deliveries.disconnect(nameOf(name))
      return []
    })
    for (const text of puts) {
      if (text.startsWith(SECRET)) secrets.push(text)
      // The name becomes that of a folder, so it is checked here too.
      const name = text.startsWith(SINK) ? nameOfText(text)?.name : undefined
      // The schemas have validated this text, here or in a node with the same schemas.
      if (name !== undefined) this.#put(name, (JSON.parse(text) as { spec: SinkSpec }).spec)
    }
    this.#secrets.adopt(secrets, retired.length === 0 ? deletes : [])
    // `retire` never rejects.
    void Promise.all(retired).then(() => this.#forget(deletes))
    if (this.#isFirst) void deliveries.forgetOthers()
    this.#isFirst = false
  }

  /** Drops the Secrets and labels of deleted definitions, unless they have returned. */
  #forget(deletes: readonly DefinitionName[]): void {
    const gone = deletes.filter((each) => this.#dependencies.textOf(keyOf(each)) === undefined)
    this.#secrets.adopt([], gone)
    for (const { kind, name } of gone) if (kind === 'Api') this.#labels.delete(name)
  }

  #put(name: string, spec: SinkSpec): void {
    const known = this.#destinations.get(name)
    if (known !== undefined) {
      known.change(spec)
      return
    }
    const { deliveries, gateway, guard } = this.#dependencies
    const labelsOf = (api: string): Labels => this.#labelsOf(api)
    const dependencies = { gateway, guard, secrets: this.#secrets, labelsOf }
    const destination = new SinkDestination(spec, dependencies)
    this.#destinations.set(name, destination)
    deliveries.connect(nameOf(name), `Sink/${name}`, destination, () => destination.gather)
  }

  #labelsOf(api: string): Labels {
    const text = this.#dependencies.textOf(keyOf({ kind: 'Api', name: api }))
    const known = this.#labels.get(api)
    if (text === undefined) return known?.labels
    if (known?.text === text) return known.labels
    const labels = labelsIn(text)
    this.#labels.set(api, { text, labels })
    return labels
  }
}

/** The table through which records enter the nodes' store in ClickHouse. */
const ANALYTICS_TABLE = 'raftway_incoming'

type Labels = Readonly<Record<string, string>> | undefined

/** The name of the delivery, used for its folder, metrics and the log. */
function nameOf(sink: string): string {
  return `sink-${sink}`
}

/** Labels precede the spec in a canonical text. Inside a label, the quotes of this delimiter would be escaped. */
function labelsIn(text: string): Labels {
  const start = text.indexOf(',"labels":{')
  const end = text.indexOf('},"spec":{')
  if (start === -1 || end < start) return {}
  return JSON.parse(text.slice(start + ',"labels":'.length, end + 1)) as Labels
}

/** Sends to a Sink according to its current definition. */
class SinkDestination implements BatchSender {
  readonly #parts: Parameters<typeof openSink>[1]
  warning: string | null = null
  #spec: SinkSpec
  #sender: Promise<BatchSender> | null = null

  constructor(spec: SinkSpec, parts: Parameters<typeof openSink>[1]) {
    this.#spec = spec
    this.#parts = parts
  }

  get isAnalyticsStore(): boolean {
    return this.#spec.clickhouse?.table.split('.').at(-1) === ANALYTICS_TABLE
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
    return only === undefined ? batch : narrowBatch(batch, only, this.#parts.labelsOf)
  }

  async send(batches: Batches, attempt: Attempt): Promise<void> {
    this.#sender ??= openSink(this.#spec, this.#parts)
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
