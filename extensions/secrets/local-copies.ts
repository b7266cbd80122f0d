import { createHmac } from 'node:crypto'
import type { ApiContext } from '#control-plane/api/context.ts'
import type { Alarms } from '#shared/base/alarms.ts'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { SecretSource } from '#shared/definitions/secrets/source.ts'
import type { Contents } from './sources.ts'

/** Former values that a node remembers for each definition. */
const FORMER_MAX = 16
/** Leaves room for the other alarms of the node. */
const RAISED_MAX = 32
const WRITTEN_MAX = 10_000

type Subject = {
  readonly kind: string
  readonly name: string
  readonly spec: { readonly from?: SecretSource | undefined }
}

/** One read of a file or variable on this node, with the contents that the cluster has stored. */
export type LocalRead = {
  readonly definition: Subject
  readonly stored: Contents | null
  readonly result: Contents | Error
}

/** What this node knows about its copy of a source. Values are digests. */
type Copy = {
  /** Null until the first successful read. */
  readonly local: string | null
  readonly stored: string | null
  /** Values that the cluster has replaced. */
  readonly former: readonly string[]
  /** The copy has changed since the cluster stored its value. */
  readonly isRotated: boolean
  /** The alarm that the latest read calls for; null if the copy has the stored value. */
  readonly difference: string | null
}

const UNKNOWN: Copy = { local: null, stored: null, former: [], isRotated: false, difference: null }

/**
 * Every node has its own copy of a file or variable, and a rotation may have missed some. This tells a rotation from a copy
 * that was left behind, and raises an alarm while the copy of this node differs from the stored value.
 *
 * Example: the file changes from A to B on n1, the leader, which stores B. Then n2 leads, and still has A. Its copy has not
 * changed since B was stored, so B stays. A returns only if every member has it.
 */
export class LocalCopies {
  readonly #plane: ApiContext['plane']
  readonly #alarms: Alarms
  /** What writes have read, for the first read of their definitions. Some writes are dry runs. */
  readonly #written = new BoundedMap<string, Copy>(WRITTEN_MAX)
  #copies = new Map<string, Copy>()
  #raised: ReadonlySet<string> = new Set()

  constructor(plane: ApiContext['plane'], alarms: Alarms) {
    this.#plane = plane
    this.#alarms = alarms
  }

  /** Notes the contents that a write is about to store. */
  noteWritten(definition: Subject, contents: Contents): void {
    this.#written.set(copyKey(definition), { ...UNKNOWN, local: this.#digest(contents) })
  }

  /** Notes one read of every local source, and updates the alarms. */
  update(reads: readonly LocalRead[]): void {
    const copies = new Map<string, Copy>()
    const raised = new Set<string>()
    for (const read of reads) {
      const key = copyKey(read.definition)
      const before = this.#copies.get(key) ?? this.#written.get(key) ?? UNKNOWN
      this.#written.delete(key)
      const copy = this.#next(before, read)
      copies.set(key, copy)
      // One difference is normal: the copies of a rotation arrive at different times.
      if (copy.difference === null || before.difference === null) continue
      if (raised.size === RAISED_MAX) continue
      const name = definitionKey(read.definition.kind, read.definition.name)
      raised.add(name)
      this.#alarms.raise(name, copy.difference)
    }
    for (const name of this.#raised) if (!raised.has(name)) this.#alarms.clear(name)
    this.#copies = copies
    this.#raised = raised
  }

  /** Whether the latest read of a source may replace the stored value. */
  mayStore(definition: Subject): boolean {
    const { local, former, isRotated, difference } =
      this.#copies.get(copyKey(definition)) ?? UNKNOWN
    if (difference === null || (isRotated && !former.includes(local ?? ''))) return true
    // The reason of the alarm contains the digests, so equal reasons mean equal copies.
    const name = definitionKey(definition.kind, definition.name)
    return this.#plane
      .status()
      .members.filter(({ id }) => id !== this.#plane.self.id)
      .every(({ alarms }) => alarms.some((one) => one.name === name && one.reason === difference))
  }

  #next(before: Copy, { definition, stored: contents, result }: LocalRead): Copy {
    const stored = contents === null ? null : this.#digest(contents)
    const local = result instanceof Error ? before.local : this.#digest(result)
    const isReplaced = stored !== before.stored
    // If another node's value and a local change arrive between two reads, their order is unknown.
    const wasOvertaken = isReplaced && stored !== before.local
    const hasChanged = before.local !== null && local !== before.local
    const replaced = isReplaced && before.stored !== null ? [before.stored] : []
    const { file, env } = definition.spec.from ?? {}
    const source = file === undefined ? `the variable ${env}` : `the file ${file}`
    const problem =
      result instanceof Error
        ? `${source} cannot be read on this node`
        : `${source} on this node (${local}) differs from the value in use (${stored})`
    const isSame = !(result instanceof Error) && local === stored
    return {
      local,
      stored,
      former: [...before.former, ...replaced].slice(-FORMER_MAX),
      isRotated: !wasOvertaken && (hasChanged || (before.isRotated && !isReplaced)),
      difference: isSame ? null : `${problem}: give it the same contents on all nodes`,
    }
  }

  /** Keyed, because alarms show it, and a short secret could be guessed from a plain hash. */
  #digest(contents: Contents): string {
    const text = 'value' in contents ? contents.value : contents.certificate + contents.key
    const hmac = createHmac('sha256', this.#plane.state.access?.clusterSecret ?? '')
    return hmac.update(`secret source\n${text}`).digest('hex').slice(0, 16)
  }
}

function copyKey({ kind, name, spec }: Subject): string {
  return JSON.stringify([kind, name, spec.from?.file, spec.from?.env])
}
