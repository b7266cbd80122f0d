import { readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { randomBytes } from 'node:crypto'
import type { Alarms } from '#shared/base/alarms.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { ControlAccess } from '../../control/control-access.ts'
import { nodeOrder } from '../../control/node-order.ts'
import { Lines } from '../../base/metrics/lines.ts'
import type { RecordBlock } from '../../request/records/recorder.ts'
import { compressBlocks, type Batch, type BatchSender } from './batch.ts'
import { Delivery, type DeliveryStatus, type Gather } from './delivery.ts'
import { DeliveryAlarm } from './delivery-alarm.ts'
import { DiskSpace } from './disk-space.ts'
import { NodeSender } from './node-sender.ts'
import { mergeSpool } from './spool.ts'

/** How long a gateway waits before it checks again whether the nodes have analytics. */
const ANALYTICS_POLL_MS = 60_000
/** The same delay when a node did not respond. */
const ANALYTICS_RETRY_MS = 2_000
/** Stored records are split into files of this size, which are deleted whole. */
const RECORDS_SEGMENT_BYTES = 4 * 1024 * 1024

type DeliveriesDependencies = {
  /** Name of the gateway. */
  readonly name: string
  readonly dataDir: string
  readonly controlUrls: readonly string[]
  /** Disk space for all destinations. */
  readonly diskBytes: number
  readonly logger: Logger
  readonly alarms: Alarms
  /** Called when workers must start or stop recording requests. */
  readonly onWanted: (isWanted: boolean) => void
}

/** The folder in the data directory. */
const FOLDER = 'records'
/** The destination name for the nodes. */
const NODES = 'nodes'
/** The alarm for delivery to the nodes. */
const NODES_ALARM = 'records'

/**
 * Delivers access records to the destinations of extensions, and to the nodes if they store analytics. The nodes report whether they do, so the gateway needs
 * no option for it.
 */
export class Deliveries {
  readonly #dependencies: DeliveriesDependencies
  readonly #space: DiskSpace
  readonly #maker: BatchMaker
  #directory: string
  readonly #stopping = new AbortController()
  #sender: NodeSender | null = null
  /** The delivery to nodes, while they store analytics. */
  #nodes: Delivery | null = null
  /** Other destinations by name. */
  readonly #others = new Map<string, Delivery>()
  /** A new destination with the same name must wait for this deletion. Never rejects. */
  #deleting: Promise<unknown> = Promise.resolve()
  /** Removed destinations that still get the open batch. */
  readonly #retiring = new Set<Delivery>()
  #querying: Promise<void> | null = null
  #timer: NodeJS.Timeout | null = null
  /** Records that were lost before any delivery. */
  #dropped = 0
  #isConfigured = false

  constructor(dependencies: DeliveriesDependencies) {
    this.#dependencies = dependencies
    this.#space = new DiskSpace(dependencies.diskBytes)
    this.#directory = join(dependencies.dataDir, FOLDER)
    this.#maker = new BatchMaker({
      onBatch: (batch) => this.#deliver(batch),
      onLost: (records) => (this.#dropped += records),
    })
  }

  get #isWanted(): boolean {
    return this.#nodes !== null || this.#others.size > 0
  }

  /** Resumes with the records that the previous process stored. */
  async open(access: ControlAccess): Promise<void> {
    const { name, controlUrls } = this.#dependencies
    const urls = nodeOrder(name, controlUrls)
    this.#sender = new NodeSender({ name, urls, access, onChange: () => this.#probe() })
    // The folder exists while nodes store analytics, so a gateway that starts without reaching them keeps recording.
    const isThere = await stat(join(this.#directory, NODES)).catch(() => null)
    if (isThere !== null) await this.#startNodes(this.#sender)
  }

  /** Adds a destination. It receives all future records, and those that the previous process stored for it. */
  connect(name: string, alarm: string, sender: BatchSender, gather: () => Gather): void {
    const delivery = this.#newDelivery(name, alarm, sender, gather)
    this.#others.set(name, delivery)
    void delivery.open(this.#deleting)
    this.#dependencies.onWanted(this.#isWanted)
  }

  /** Deletes a destination and its pending records. */
  disconnect(name: string): void {
    const delivery = this.#others.get(name)
    this.#others.delete(name)
    this.#dependencies.onWanted(this.#isWanted)
    this.#deleting = Promise.all([this.#deleting, delivery?.discard()])
  }

  /** Like `disconnect`, but first tries once to deliver the pending records. Never rejects. */
  async retire(name: string): Promise<void> {
    const delivery = this.#others.get(name)
    if (delivery === undefined) return
    this.#others.delete(name)
    this.#retiring.add(delivery)
    const retired = this.#finish(delivery)
    this.#deleting = Promise.all([this.#deleting, retired])
    await retired
  }

  async #finish(delivery: Delivery): Promise<void> {
    await this.#maker.flush()
    this.#retiring.delete(delivery)
    this.#dependencies.onWanted(this.#isWanted)
    await delivery.close()
    await delivery.discard()
  }

  /** Call it after each config step. The first one adds all destinations, so the stored records of others are deleted then. */
  onConfigured(): void {
    // It never rejects.
    if (!this.#isConfigured) void this.#deleteOrphans()
    this.#isConfigured = true
  }

  async #deleteOrphans(): Promise<void> {
    // There may be no folder yet.
    const found = await readdir(this.#directory).catch(() => [])
    for (const name of found) {
      if (name === NODES || this.#others.has(name)) continue
      await rm(join(this.#directory, name), { recursive: true, force: true }).catch(() => {})
    }
  }

  /** Stores records below another directory from now on. Those that are pending stay in the previous one. Never rejects. */
  async moveTo(dataDir: string): Promise<void> {
    const directory = join(dataDir, FOLDER)
    this.#directory = directory
    await Promise.all(this.#all().map(([name, delivery]) => delivery.reopen(join(directory, name))))
  }

  /** Takes over the records that an ended process has stored below `dataDir`. Throws the system's error. */
  async collect(dataDir: string): Promise<void> {
    for (const name of await readdir(join(dataDir, FOLDER)).catch(() => [])) {
      const into = join(this.#directory, name)
      const delivery = name === NODES ? this.#nodes : this.#others.get(name)
      let merged = Promise.resolve()
      const merge = () => (merged = mergeSpool(join(dataDir, FOLDER, name), into))
      if (delivery) await delivery.reopen(into, merge)
      // A destination that is added meanwhile opens its folder afterwards.
      else this.#deleting = Promise.allSettled([this.#deleting, merge()])
      await merged
    }
  }

  /** Sets the watched node. Null while there is none. */
  follow(origin: string | null): void {
    this.#sender?.follow(origin)
    if (origin !== null) this.#probe()
  }

  /** Copies the records of a worker. */
  add({ bytes, records, dropped }: RecordBlock): void {
    this.#dropped += dropped
    if (this.#isWanted) this.#maker.add(bytes, records)
  }

  /** Delivers or stores the pending records. */
  async close(): Promise<void> {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#stopping.abort()
    await this.#querying
    await this.#maker.flush()
    await Promise.all(this.#all().map(([, delivery]) => delivery.close()))
    await this.#deleting
    await this.#sender?.close()
  }

  /** Resolves when the watched node has said whether it stores analytics, or has failed to. */
  async whenProbed(): Promise<void> {
    await this.#querying
  }

  /** For `GET /status`. */
  get status(): readonly ({ readonly to: string } & DeliveryStatus)[] {
    return this.#all().map(([to, { status }]) => ({ to, ...status }))
  }

  /** For `GET /metrics`. */
  metrics(): string {
    return deliveryText(this.status, this.#dropped)
  }

  #all(): readonly (readonly [string, Delivery])[] {
    return this.#nodes === null ? [...this.#others] : [[NODES, this.#nodes], ...this.#others]
  }

  /** Each batch takes one path into the nodes' store, so a change of `--analytics-writers` neither loses nor repeats a record. */
  #deliver(batch: Batch): void {
    const others = [...this.#others.values()]
    const isDirect =
      this.#sender?.prefersDirect === true && others.some((each) => each.isAnalyticsStore)
    const nodes = isDirect ? null : this.#nodes
    nodes?.add(batch)
    for (const each of [...this.#retiring, ...others])
      if (nodes === null || !each.isAnalyticsStore) each.add(batch)
  }

  /** Queries whether the nodes store analytics. */
  #probe(): void {
    if (this.#stopping.signal.aborted) return
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    this.#querying ??= this.#settle().finally(() => {
      this.#querying = null
    })
  }

  async #settle(): Promise<void> {
    const sender = this.#sender
    const isOn = (await sender?.probe(this.#stopping.signal)) ?? null
    if (this.#stopping.signal.aborted || sender === null) return
    if (isOn === true) await this.#startNodes(sender)
    if (isOn === false) await this.#stopNodes()
    // Responses to batches show any change, but a gateway that writes directly sends none.
    if (isOn === true && !sender.prefersDirect) return
    const waitMs = isOn === null ? ANALYTICS_RETRY_MS : ANALYTICS_POLL_MS
    this.#timer = setTimeout(() => this.#probe(), waitMs)
    this.#timer.unref()
  }

  async #startNodes(sender: NodeSender): Promise<void> {
    if (this.#nodes !== null) return
    this.#nodes = this.#newDelivery(NODES, NODES_ALARM, sender, () => TO_NODES)
    await this.#nodes.open(this.#deleting)
    this.#dependencies.onWanted(this.#isWanted)
  }

  /** The pending records are no longer needed. */
  async #stopNodes(): Promise<void> {
    const nodes = this.#nodes
    this.#nodes = null
    this.#dependencies.onWanted(this.#isWanted)
    if (nodes === null) return
    const deleted = nodes.status.pending
    await nodes.discard()
    await rm(join(this.#directory, NODES), { recursive: true, force: true }).catch(() => {})
    this.#dependencies.logger.warn(
      { deleted },
      'the nodes keep no analytics: records are no longer sent',
    )
  }

  #newDelivery(name: string, alarm: string, sender: BatchSender, gather: () => Gather): Delivery {
    return new Delivery({
      name,
      sender,
      directory: join(this.#directory, name),
      space: this.#space,
      segmentBytes: RECORDS_SEGMENT_BYTES,
      gather,
      logger: this.#dependencies.logger,
      alarm: new DeliveryAlarm(this.#dependencies.alarms, alarm),
    })
  }
}

/** Returns the metrics of all destinations. `dropped`: by workers, before any delivery. */
export function deliveryText(statuses: Deliveries['status'], dropped: number): string {
  if (statuses.length === 0 && dropped === 0) return ''
  const lines = new Lines('raftway_gateway_')
  const families = [
    [
      'delivered_records_total',
      'counter',
      'Access records that a destination has confirmed.',
      'delivered',
    ],
    [
      'undelivered_records_total',
      'counter',
      'Access records that were never delivered to a destination.',
      'dropped',
    ],
    ['waiting_records', 'gauge', 'Access records waiting for a destination.', 'pending'],
    ['waiting_records_bytes', 'gauge', 'Disk space used by waiting records.', 'bytes'],
  ] as const
  for (const [name, type, help, field] of families) {
    lines.family(name, type, help)
    for (const status of statuses) lines.value(name, { to: status.to }, status[field])
  }
  const help = 'Requests without a record for delivery, because too many were waiting.'
  lines.single('unrecorded_requests_total', 'counter', help, dropped)
  return lines.text()
}

/** A batch is closed at this many uncompressed bytes, or after this time. */
const RECORDS_BATCH_BYTES = 2 * 1024 * 1024
const RECORDS_BATCH_MS = 250
/** Nodes get batches without delay. Those that queue up are merged, to no more than a busy gateway sends as one batch. */
const TO_NODES: Gather = { ms: 0, records: 20_000, plainBytes: RECORDS_BATCH_BYTES }

/** Spare capacity for the block that closes a batch. */
const ROOM_BYTES = 512 * 1_024

type BatchMakerDependencies = {
  readonly onBatch: (batch: Batch) => void
  readonly onLost: (records: number) => void
}

/** Combines the blocks of all workers into batches. */
class BatchMaker {
  readonly #dependencies: BatchMakerDependencies
  readonly #prefix = randomBytes(12).toString('base64url')
  #number = 0
  #plain: Buffer = Buffer.alloc(0)
  #length = 0
  #records = 0
  #timer: NodeJS.Timeout | null = null
  /** Batches are compressed in order. */
  #tail: Promise<void> = Promise.resolve()

  constructor(dependencies: BatchMakerDependencies) {
    this.#dependencies = dependencies
  }

  /** Copies a block. */
  add(block: Uint8Array, records: number): void {
    if (this.#length + block.length > this.#plain.length) this.#grow(block.length)
    this.#plain.set(block, this.#length)
    this.#length += block.length
    this.#records += records
    if (this.#length >= RECORDS_BATCH_BYTES) void this.flush()
    else this.#timer ??= setTimeout(() => void this.flush(), RECORDS_BATCH_MS)
  }

  /** Closes the batch. Resolves when all batches were handed over. Never rejects. */
  flush(): Promise<void> {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    if (this.#records === 0) return this.#tail
    const used = this.#plain.subarray(0, this.#length)
    const records = this.#records
    this.#number += 1
    const id = `${this.#prefix}-${this.#number}`
    this.#plain = Buffer.alloc(0)
    this.#length = 0
    this.#records = 0
    const before = this.#tail
    this.#tail = this.#compress(used, { id, records, before })
    return this.#tail
  }

  async #compress(
    plain: Buffer,
    next: { readonly id: string; readonly records: number; readonly before: Promise<void> },
  ): Promise<void> {
    const { id, records, before } = next
    await before
    const bytes = await compressBlocks(plain).catch(() => null)
    // Reuse the buffer, unless a larger one has been allocated since.
    const whole = Buffer.from(plain.buffer)
    if (this.#length === 0 && this.#plain.length < whole.length) this.#plain = whole
    if (bytes === null) this.#dependencies.onLost(records)
    else
      this.#dependencies.onBatch({
        id,
        records,
        bytes,
        plainBytes: plain.length,
        atMs: Date.now(),
        sentTo: [],
      })
  }

  #grow(more: number): void {
    const old = this.#plain
    const wanted = this.#length + more
    const size = Math.max(
      2 * old.length,
      wanted,
      wanted > ROOM_BYTES ? RECORDS_BATCH_BYTES + ROOM_BYTES : 0,
    )
    this.#plain = Buffer.allocUnsafeSlow(size)
    this.#plain.set(old.subarray(0, this.#length))
  }
}
