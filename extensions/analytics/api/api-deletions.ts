import { KeptList } from '../../../shared/process/kept-list.ts'
import type { Logger } from '../../../shared/logger.ts'
import { CLOCK_SKEW_MS } from '../store/protocol.ts'
import type { Clock } from '../../../control-plane/clock.ts'
import type { ControlPlane } from '../../../control-plane/ports.ts'

/** Deleted APIs that are remembered. The oldest are forgotten first, and then count as deleted when the list was full. */
const ENDS_MAX = 10_000

/** Latest revisions that are searched for deleted APIs after a start. */
const HISTORY_READ = 100

export type ApiBeginningsOptions = {
  readonly plane: ControlPlane
  readonly clock: Clock
  readonly file: string
  readonly logger: Logger
}

type End = { readonly name: string; readonly atMs: number }

/** Remembers when APIs were deleted. A new API of the same name may belong to someone else, who must not see the records of the old one. */
export class ApiDeletions {
  readonly #ends = new Map<string, number>()
  readonly #kept: KeptList<End>
  readonly #stops: readonly (() => void)[]
  #floorMs = 0
  /** After the first state, a reset means that a snapshot replaced it. The changes in between are unknown. */
  #hasState = false
  /** The floor before the last reset. Null once a revision has been applied since. */
  #floorBeforeMs: number | null = null

  constructor({ plane, clock, file, logger }: ApiBeginningsOptions) {
    this.#kept = new KeptList(file, 'API deletions', logger)
    this.#stops = [
      plane.onApplied(({ revision, changes, atMs }) => {
        this.#correctFloor(atMs)
        for (const change of changes) {
          if (change.op === 'delete' && change.kind === 'Api') this.#end(change.name, atMs)
          if (change.op !== 'put' || change.definition.kind !== 'Api') continue
          const { name, createdRevision } = change.definition
          if (createdRevision === revision && this.#correctEnd(name, atMs)) this.#save()
        }
      }),
      plane.onReset(() => {
        if (this.#hasState) this.#floorBeforeMs ??= this.#floorMs
        if (this.#hasState) this.#end('', clock.now())
        else void this.#readHistory(plane)
        this.#hasState = true
      }),
    ]
  }

  async open(): Promise<void> {
    for (const { name, atMs } of await this.#kept.read()) this.#note(name, atMs)
  }

  /** Earlier records with this name belong to another API. In milliseconds since 1970. */
  of(name: string): number {
    return Math.max(this.#floorMs, this.#ends.get(name) ?? 0)
  }

  close(): void {
    for (const stop of this.#stops) stop()
  }

  #end(name: string, atMs: number): void {
    this.#note(name, atMs)
    this.#save()
  }

  /** An API ended before its successor was created. A later time came from a clock that was ahead. */
  #correctEnd(name: string, createdMs: number): boolean {
    if ((this.#ends.get(name) ?? 0) <= createdMs + CLOCK_SKEW_MS) return false
    this.#ends.set(name, createdMs)
    return true
  }

  /** Likewise, the unknown changes in a snapshot happened before the revision that follows it. */
  #correctFloor(nextMs: number): void {
    const beforeMs = this.#floorBeforeMs
    this.#floorBeforeMs = null
    if (beforeMs === null || this.#floorMs <= nextMs + CLOCK_SKEW_MS) return
    this.#floorMs = Math.max(beforeMs, nextMs)
    this.#save()
  }

  #save(): void {
    const items = [...this.#ends].map(([each, endMs]) => ({ name: each, atMs: endMs }))
    void this.#kept.write([{ name: '', atMs: this.#floorMs }, ...items])
  }

  /** A crash may have lost the latest deletions. They are in the history. */
  async #readHistory({ state }: ControlPlane): Promise<void> {
    const records = await state.historyOf({ kind: 'Api', limit: HISTORY_READ })
    for (const { atMs, changes } of records.toReversed()) {
      for (const { op, kind, name, before } of changes) {
        if (op === 'delete' && kind === 'Api') this.#note(name, atMs)
        if (before === null && kind === 'Api') this.#correctEnd(name, atMs)
      }
    }
  }

  /** An empty name stands for all APIs. */
  #note(name: string, atMs: number): void {
    if (name === '') this.#floorMs = Math.max(this.#floorMs, atMs)
    else this.#ends.set(name, Math.max(atMs, this.#ends.get(name) ?? 0))
    for (const [oldest, endMs] of this.#ends) {
      if (this.#ends.size <= ENDS_MAX) return
      this.#ends.delete(oldest)
      this.#floorMs = Math.max(this.#floorMs, endMs)
    }
  }
}
