import { z } from 'zod'
import type { Alarm, Alarms } from '#shared/base/alarms.ts'
import { alarmsSchema } from '#shared/protocols/watch-protocol.ts'
import type { Clock } from '../base/clock.ts'
import type { AppliedChange, Auth, BackupReport, FreeSpace, NodeId, Transport } from '../ports.ts'
import type { ReplicatedState } from '../state-machine/state.ts'

/** Revisions whose config hash is remembered, so that members at different revisions can be compared. */
const RECENT_HASHES_MAX = 4_096
/** How long this node may lack a revision that another member has before it counts as late. */
const LATE_MS = 1_000

/** Length of a config hash. Notes carry it in hexadecimal. */
const HASH_BYTES = 32

const backupReportSchema: z.ZodType<BackupReport> = z.object({
  to: z.string(),
  everyMs: z.number(),
  last: z.object({ name: z.string(), atMs: z.number(), revision: z.int() }).nullable(),
  failure: z.object({ atMs: z.number(), reason: z.string() }).nullable(),
})

const digestNoteSchema = z.object({
  revision: z.int().min(0),
  hash: z.string(),
  room: z.enum(['plenty', 'low', 'none']),
  /** Omitted by a node without an API. */
  auth: z.enum(['on', 'off']).optional(),
  /** Omitted by members without automatic backups. */
  backup: backupReportSchema.optional(),
  alarms: alarmsSchema.optional(),
  /** The member runs with `--learner`. */
  staysLearner: z.boolean().optional(),
})

/** A member's status note: its revision and config hash, its disk space, and whether its API requires tokens. */
type DigestNote = z.infer<typeof digestNoteSchema>

type ReceivedNote = {
  readonly note: DigestNote
  readonly atMs: number
  /** Whether its config equals this node's at a common revision; null until one was compared. */
  isSame: boolean | null
}

export type ConfigDigestGossipOptions = {
  readonly self: { readonly id: NodeId }
  /** Whether this node's API requires tokens. */
  readonly auth?: Auth
  readonly staysLearner?: boolean
  /** This node's automatic backups. */
  readonly backup?: () => BackupReport | null
  readonly alarms?: Alarms
  /** This node's current state. A snapshot replaces the whole object. */
  readonly state: () => Pick<ReplicatedState, 'revision' | 'hash' | 'members'>
  readonly space: FreeSpace
  readonly transport: Transport
  readonly clock: Clock
  readonly electionMs: number
  /** Called when a member has a different config at the same revision. */
  onDifference(id: NodeId, revision: number): void
  /** Called when a member's --auth setting starts or stops differing from this node's. */
  onAuth(id: NodeId, auth: Auth): void
}

/**
 * Detects members whose config differs. Each member regularly sends its revision and config hash to the others. A
 * receiver compares the hash with its own at that revision, as soon as it has reached it.
 */
export class ConfigDigestGossip {
  readonly #options: ConfigDigestGossipOptions
  readonly #received = new Map<NodeId, ReceivedNote>()
  /** The latest RECENT_HASHES_MAX revisions of this node, as a ring; -1 marks a free slot. */
  readonly #revisions = new Float64Array(RECENT_HASHES_MAX)
  /** The config hash at each revision. Storing objects or strings took three times the memory. */
  readonly #hashes = Buffer.alloc(RECENT_HASHES_MAX * HASH_BYTES)

  /** A revision that another member has and this node lacks, and since when. */
  #missing: { readonly revision: number; readonly sinceMs: number } | null = null

  constructor(options: ConfigDigestGossipOptions) {
    this.#options = options
    this.reset()
  }

  /** The state was replaced, so earlier comparisons are obsolete. */
  reset(): void {
    this.#revisions.fill(-1)
    for (const received of this.#received.values()) received.isSame = null
    this.#remember(this.#options.state())
    this.#reached(this.#options.state().revision)
  }

  applied(change: Pick<AppliedChange, 'revision' | 'hash'>): void {
    this.#remember(change)
    this.#reached(change.revision)
    for (const [id, received] of this.#received) {
      if (received.note.revision === change.revision) this.#compare(id, received)
    }
  }

  /** Sends this node's status note to the others. */
  broadcast(): void {
    const { self, auth, staysLearner, space, transport } = this.#options
    const backup = this.#options.backup?.() ?? null
    const alarms = this.#options.alarms?.list ?? []
    const { revision, hash, members } = this.#options.state()
    const body: DigestNote = {
      revision,
      hash,
      room: space.level(),
      ...(auth && { auth }),
      ...(backup && { backup }),
      ...(staysLearner === true && { staysLearner }),
      ...(alarms.length > 0 && { alarms }),
    }
    for (const id of members.keys()) {
      if (id !== self.id) transport.sendNote(id, { type: 'standing', body })
    }
  }

  onNote(from: NodeId, body: unknown): void {
    const note = digestNoteSchema.safeParse(body)
    if (!note.success) return
    const { auth } = note.data
    // A member without a note is assumed to have the same setting.
    const before = this.#received.get(from)?.note.auth ?? this.#options.auth
    if (auth !== undefined && before !== undefined && auth !== before)
      this.#options.onAuth(from, auth)
    const received: ReceivedNote = {
      note: note.data,
      atMs: this.#options.clock.monotonic(),
      isSame: this.#received.get(from)?.isSame ?? null,
    }
    this.#received.set(from, received)
    this.#compare(from, received)
    const { revision } = note.data
    if (revision > this.#options.state().revision) {
      this.#missing ??= { revision, sinceMs: this.#options.clock.monotonic() }
    }
  }

  /**
   * Whether this node has lacked another member's revision for more than LATE_MS, for example because its disk is full
   * or hangs.
   */
  get isLate(): boolean {
    const { clock } = this.#options
    return this.#missing !== null && clock.monotonic() - this.#missing.sinceMs >= LATE_MS
  }

  /** The members among `ids` that recently reported enough free space. */
  withRoom(ids: readonly NodeId[]): ReadonlySet<NodeId> {
    return new Set(ids.filter((id) => this.#fresh(id)?.note.room === 'plenty'))
  }

  /** Whether a recent note of a member shows that it runs without `--learner`. */
  wantsToVote(id: NodeId): boolean {
    const note = this.#fresh(id)?.note
    return note !== undefined && note.staysLearner !== true
  }

  /** Free space of a member according to its latest note; null if that note is old or missing. */
  freeSpaceOf(id: NodeId): DigestNote['room'] | null {
    if (id === this.#options.self.id) return this.#options.space.level()
    return this.#fresh(id)?.note.room ?? null
  }

  /** Whether a member's API requires tokens, according to its latest note of any age; null if unknown. */
  authOf(id: NodeId): Auth | null {
    const { self, auth = null } = this.#options
    return id === self.id ? auth : (this.#received.get(id)?.note.auth ?? null)
  }

  /** A member's automatic backups, according to its latest note; null if unknown or none. */
  backupOf(id: NodeId): BackupReport | null {
    if (id === this.#options.self.id) return this.#options.backup?.() ?? null
    return this.#received.get(id)?.note.backup ?? null
  }

  /** The alarms of a member. Empty if its latest note is old or missing. */
  alarmsOf(id: NodeId): readonly Alarm[] {
    if (id === this.#options.self.id) return this.#options.alarms?.list ?? []
    return this.#fresh(id)?.note.alarms ?? []
  }

  /** Whether a member has the same config as this node; null if no recent comparison exists. */
  isSame(id: NodeId): boolean | null {
    if (id === this.#options.self.id) return true
    return this.#fresh(id)?.isSame ?? null
  }

  #reached(revision: number): void {
    if (this.#missing !== null && revision >= this.#missing.revision) this.#missing = null
  }

  #fresh(id: NodeId): ReceivedNote | null {
    const received = this.#received.get(id)
    const { clock, electionMs } = this.#options
    return received !== undefined && clock.monotonic() - received.atMs < 4 * electionMs
      ? received
      : null
  }

  #remember({ revision, hash }: { readonly revision: number; readonly hash: string }): void {
    const place = revision % RECENT_HASHES_MAX
    this.#revisions[place] = revision
    this.#hashes.write(hash, place * HASH_BYTES, 'hex')
  }

  #compare(id: NodeId, received: ReceivedNote): void {
    const { revision, hash } = received.note
    const place = revision % RECENT_HASHES_MAX
    if (this.#revisions[place] !== revision) return
    const own = this.#hashes.toString('hex', place * HASH_BYTES, (place + 1) * HASH_BYTES)
    const wasSame = received.isSame
    received.isSame = own === hash
    if (!received.isSame && wasSame !== false) this.#options.onDifference(id, revision)
  }
}
