import { definitionKey } from '../../definitions/changes.ts'
import { APP } from '../../definitions/upstreams/application.ts'
import { ISSUES_MAX, QUARANTINE_REASON_CHARS_MAX, SUGGESTION_NAMES_MAX } from '../../base/bounds.ts'
import { upstreamAt, type QuarantinedChange, type RoutingTable, type TableDraft } from './draft.ts'
import {
  compileStream,
  findConflicts,
  issuesOfStream,
  type CompiledStream,
  type StreamDefinition,
} from '../streams.ts'
import type { CompileIssue, RoutingChange } from '../types.ts'
import { suggest } from '../../text/suggest.ts'
import { iterateValues } from '../hash-map.ts'
import { placesOfStream } from '../../definitions/upstreams/upstream-locations.ts'

type StreamsByPort = ReadonlyMap<number, readonly CompiledStream[]>

/** Checks the named Streams against the table, including conflicts with other Streams. */
export function issuesOfStreams(
  table: RoutingTable,
  names: readonly string[],
): readonly CompileIssue[] {
  const issues: CompileIssue[] = []
  const byPort = names.length === 0 ? NO_PORTS : streamsByPort(table)
  for (const name of names) {
    const stream = table.streams.get(name)
    if (stream === undefined) continue
    issues.push(...issuesOfStream(stream), ...missingUpstream(table, stream))
    issues.push(...findConflicts(stream, others(byPort, stream)))
    if (issues.length >= ISSUES_MAX) break
  }
  return issues
}

const NO_PORTS: StreamsByPort = new Map()

/** Streams that use a named Upstream, in order of name. */
export function streamsUsing(table: RoutingTable, upstream: string): readonly CompiledStream[] {
  const key = definitionKey('Upstream', upstream)
  return [...table.streams.values()]
    .filter(({ branches }) => branches.some(({ upstreamKey }) => upstreamKey === key))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
}

/** Reports unchanged Streams that use an Upstream which the changes delete. */
export function neededByStreams(
  table: RoutingTable,
  upstream: string,
  isChanged: (name: string) => boolean,
): readonly CompileIssue[] {
  const message = `no Upstream "${upstream}": it would be deleted, but is needed here`
  return streamsUsing(table, upstream)
    .filter(({ name }) => !isChanged(name))
    .flatMap(({ name, definition }) =>
      placesOfStream(definition.spec)
        .filter((place) => place.upstream === upstream)
        .map(({ path }) => ({ kind: 'Stream', name, path: `spec.${path}`, message })),
    )
}

/**
 * Applies changes of Streams one by one. All changed Streams are removed before any is added, because they may have
 * swapped ports.
 *
 * If the new version of a Stream is unusable, it is quarantined. Its last version stays if that is still possible.
 */
export function adoptStreams(draft: TableDraft, work: ReadonlyMap<string, RoutingChange>): void {
  const before = new Map<string, CompiledStream>()
  const puts: [string, RoutingChange, StreamDefinition][] = []
  for (const [key, change] of work) {
    if (change.op === 'delete' && change.kind !== 'Stream') continue
    if (change.op === 'put' && change.definition.kind !== 'Stream') continue
    const name = change.op === 'put' ? change.definition.name : change.name
    const old = draft.table.streams.get(name)
    if (old !== undefined) before.set(name, old)
    draft.replaceStream(name, null)
    draft.hold(key, null)
    if (change.op === 'put' && change.definition.kind === 'Stream') {
      puts.push([key, change, change.definition])
    }
  }
  const held = puts.flatMap(([key, change, definition]) => {
    const pending = adoptStream(draft, { key, change, definition }, before.get(definition.name))
    return pending === null ? [] : [{ name: definition.name, pending }]
  })
  for (const { name, pending } of held) {
    draft.hold(pending.key, pending)
    const old = before.get(name)
    if (old !== undefined && whyNot(draft.table, old).length === 0) draft.replaceStream(name, old)
  }
}

function adoptStream(
  draft: TableDraft,
  put: {
    readonly key: string
    readonly change: RoutingChange
    readonly definition: StreamDefinition
  },
  before: CompiledStream | undefined,
): QuarantinedChange | null {
  const { key, change, definition } = put
  const stream = compileStream(definition, before)
  const own = issuesOfStream(stream)
  const issues = [...own, ...whyNot(draft.table, stream)]
  if (issues.length === 0) {
    draft.replaceStream(definition.name, stream)
    return null
  }
  const texts = issues.map(({ path, message }) => `${path}: ${message}`)
  const reason = texts.join('; ').slice(0, QUARANTINE_REASON_CHARS_MAX)
  return { key, change, reason, waitsForOthers: own.length === 0 }
}

function whyNot(table: RoutingTable, stream: CompiledStream): readonly CompileIssue[] {
  const company = [...table.streams.values()].filter(
    ({ name, port }) => port === stream.port && name !== stream.name,
  )
  return [...missingUpstream(table, stream), ...findConflicts(stream, company)]
}

function missingUpstream(
  table: RoutingTable,
  { name, definition }: CompiledStream,
): readonly CompileIssue[] {
  return placesOfStream(definition.spec).flatMap(({ path, upstream }) => {
    if (typeof upstream !== 'string') return []
    if (upstreamAt(table, definitionKey('Upstream', upstream)) !== undefined) return []
    const message = `no Upstream "${upstream}"${guessUpstream(table, upstream)}`
    return [{ kind: 'Stream', name, path: `spec.${path}`, message }]
  })
}

function streamsByPort(table: RoutingTable): StreamsByPort {
  const byPort = new Map<number, CompiledStream[]>()
  for (const stream of table.streams.values()) {
    const here = byPort.get(stream.port)
    if (here === undefined) byPort.set(stream.port, [stream])
    else here.push(stream)
  }
  return byPort
}

function others(byPort: StreamsByPort, stream: CompiledStream): readonly CompiledStream[] {
  return (byPort.get(stream.port) ?? []).filter((other) => other !== stream)
}

/** A suggestion to append to the message about a missing Upstream. Empty if there is none. */
export function guessUpstream(table: RoutingTable, name: string): string {
  if (name === APP)
    return ': this gateway has no application. Start it with --app PORT, or remove its group from spec.groups'
  const prefix = definitionKey('Upstream', '')
  const known: string[] = []
  for (const { key } of iterateValues(table.upstreams)) {
    known.push(key.slice(prefix.length))
    if (known.length === SUGGESTION_NAMES_MAX) break
  }
  const meant = suggest(name, known)
  // The user wrote a host where a URL is required.
  if (meant === null && (name.includes('.') || name === 'localhost'))
    return `; a target begins with http:// or https://`
  return meant === null ? '' : `, did you mean "${meant}"?`
}
