import { encodeLine, type WatchLine } from '#shared/protocols/watch-protocol.ts'
import type { DefinitionChange } from '#shared/definitions/changes.ts'
import { holdsSecrets, redact } from '../../access/redact.ts'
import { markFor, type WatchView } from './snapshot-text.ts'
import type { StateReader } from '../../ports.ts'
import type { HashedDefinition } from '#shared/routing/groups/group-index.ts'
import { detachBytes } from '#shared/base/detach.ts'

/** Up to this number of strings, joining them and encoding once is faster. */
const JOINED_PARTS_MAX = 1_024

/**
 * Where a watch starts. `reset`: the requested revision does not exist, because the cluster was restored from an older
 * backup.
 */
export type WatchStart =
  | { readonly type: 'snapshot' }
  | { readonly type: 'after'; readonly revision: number }
  | { readonly type: 'reset' }

/** An applied revision, encoded once for all watchers. */
export type EncodedChange = {
  readonly revision: number
  readonly hash: string
  /** The line for gateways: the hashed text, including sealed secrets. */
  readonly line: Buffer
  /** Whether other watchers get a redacted line. */
  readonly holdsSecrets: boolean
}

/** Encodes a change for all watchers. `mapText` may add to the text of each definition. */
export function encodeChange(
  change: ConfigPoint & { readonly changes: readonly DefinitionChange<HashedDefinition>[] },
  toText = ({ text }: HashedDefinition): string => text,
): EncodedChange {
  const { revision, hash, changes } = change
  const parts = [`{"type":"change","revision":${revision},"hash":"${hash}","changes":[`]
  for (const each of changes) {
    const comma = parts.length === 1 ? '' : ','
    // A definition is sent as the exact text that was hashed.
    if (each.op === 'put')
      parts.push(`${comma}{"op":"put","definition":`, toText(each.definition), '}')
    else parts.push(comma + JSON.stringify(each))
  }
  parts.push(']}\n')
  const line = encodeParts(parts)
  const isSecret = changes.some((each) => each.op === 'put' && holdsSecrets(each.definition))
  return { revision, hash, line, holdsSecrets: isSecret }
}

/** The line of a change in a view. */
export function lineInView(
  { line, holdsSecrets: isSecret }: EncodedChange,
  view: WatchView,
  state: Pick<StateReader, 'access'>,
): Buffer {
  if (view === 'sealed' || !isSecret) return line
  const mark = markFor(view, state)
  // This module encoded the line.
  const change = JSON.parse(line.toString()) as Extract<WatchLine, { type: 'change' }>
  const changes = change.changes.map((each): DefinitionChange =>
    each.op === 'delete' ? each : { op: 'put', definition: redact(each.definition, mark) },
  )
  return encodeLine({ ...change, changes })
}

/** The parts in UTF-8. Joining them first would copy a change of many megabytes three times, in one turn. */
function encodeParts(parts: readonly string[]): Buffer {
  if (parts.length <= JOINED_PARTS_MAX) return detachBytes(parts.join(''))
  const bytes = Buffer.allocUnsafeSlow(
    parts.reduce((sum, part) => sum + Buffer.byteLength(part), 0),
  )
  parts.reduce((at, part) => at + bytes.write(part, at), 0)
  return bytes
}

/** A revision and the config hash after it. */
export type ConfigPoint = { readonly revision: number; readonly hash: string }

/**
 * The latest changes, encoded, in revision order, so a quick reconnect needs no disk access. Limited by the size of the
 * lines, but always keeps the latest one.
 */
export class RecentChanges {
  readonly #bytesMax: number
  #entries: EncodedChange[] = []
  /** Entries before this index are evicted. They are removed when they make up half of the array. */
  #first = 0
  #bytes = 0
  #floor: ConfigPoint

  constructor(start: ConfigPoint, bytesMax: number) {
    this.#floor = start
    this.#bytesMax = bytesMax
  }

  /** The config before the oldest stored change. */
  get floor(): ConfigPoint {
    return this.#floor
  }

  /** The latest config. */
  get newest(): ConfigPoint {
    return this.#entries.at(-1) ?? this.#floor
  }

  push(entry: EncodedChange): void {
    this.#entries.push(entry)
    this.#bytes += entry.line.length
    this.#evict(({ revision }) => this.#bytes > this.#bytesMax && revision < entry.revision)
  }

  /** Changes after `revision` in order; null if some of them are no longer stored. */
  since(revision: number): readonly EncodedChange[] | null {
    if (revision < this.#floor.revision) return null
    return this.#entries.slice(this.#placeAfter(revision))
  }

  /** The last change at or before `revision`, or the floor. Null if it is no longer known. */
  pointAt(revision: number): ConfigPoint | null {
    if (revision < this.#floor.revision) return null
    const place = this.#placeAfter(revision) - 1
    return place < this.#first ? this.#floor : (this.#entries[place] ?? null)
  }

  /** Drops the changes up to and including a revision. */
  dropUpTo(revision: number): void {
    this.#evict((oldest) => oldest.revision <= revision)
  }

  /** Drops all changes, because the state was replaced. */
  restart(from: ConfigPoint): void {
    this.#entries = []
    this.#first = 0
    this.#bytes = 0
    this.#floor = from
  }

  /** Index of the first stored change after `revision`. */
  #placeAfter(revision: number): number {
    let low = this.#first
    let high = this.#entries.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#entries[middle]?.revision ?? 0) > revision) high = middle
      else low = middle + 1
    }
    return low
  }

  #evict(isDue: (oldest: EncodedChange) => boolean): void {
    for (;;) {
      const oldest = this.#entries[this.#first]
      if (oldest === undefined || !isDue(oldest)) break
      this.#floor = { revision: oldest.revision, hash: oldest.hash }
      this.#bytes -= oldest.line.length
      this.#first++
    }
    if (this.#first * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#first)
      this.#first = 0
    }
  }
}
