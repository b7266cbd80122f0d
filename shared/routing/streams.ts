import { definitionKey } from '../definitions/changes.ts'
import type { ProxyHeaderSent, UpstreamSpec } from '../definitions/upstreams/upstream.ts'
import type { Definition } from '../definitions/kinds.ts'
import { STREAM_CONNECTIONS_MAX } from '../base/bounds.ts'
import { compileUpstream } from './compile/compile-upstream.ts'
import { allocateUpstreamKey } from './compile/upstream-keys.ts'
import { ANY_HOST, parseHost, type HostPattern } from './match/hosts.ts'
import { sameJson } from './same-json.ts'
import type { CompiledUpstream, CompileIssue } from './types.ts'
import { shareGroup } from '../base/groups.ts'
import { toMilliseconds } from '../text/duration.ts'

/** Streams that share one port. @limit Definitions */
const STREAMS_PER_PORT_MAX = 1_000
const STREAM_IDLE_MS_DEFAULT = 3_600_000

export type StreamDefinition = Extract<Definition, { kind: 'Stream' }>

/** A compiled Stream. Immutable. A connection keeps the one that it started with. */
export type CompiledStream = {
  readonly name: string
  readonly port: number
  /** Never empty. Contains only `any` if the Stream specifies no hosts. */
  readonly hosts: readonly HostPattern[]
  /** A Stream without a split has one. `upstreamKey` is a key in the table. Null: the connections are closed. */
  readonly branches: readonly { readonly upstreamKey: string | null; readonly weight: number }[]
  /** The upstreams that are not definitions of their own. */
  readonly inlines: readonly CompiledUpstream[]
  readonly proxyProtocol: ProxyHeaderSent
  readonly acceptsProxyProtocol: boolean
  readonly idleMs: number
  readonly connectionsMax: number
  readonly definition: StreamDefinition
}

/** The Streams of one port, by the server names that clients request. */
export type StreamPort = {
  readonly port: number
  readonly acceptsProxyProtocol: boolean
  /** Whether some of the Streams specify hosts. Then the gateway must read the client's server name. */
  readonly needsName: boolean
  /** By the text of a host pattern: `a.example`, `*.example`, `.example`, `*`. */
  readonly byHost: ReadonlyMap<string, CompiledStream>
}

/** Compiles a Stream. Returns `before` if the spec is the same. */
export function compileStream(
  definition: StreamDefinition,
  before: CompiledStream | undefined,
): CompiledStream {
  const { name, spec } = definition
  if (before !== undefined && sameJson(before.definition.spec, spec)) return before
  const inlines = new Map<string, CompiledUpstream>()
  const role = spec.split === undefined ? 'upstream' : 'split'
  const keyOf = (upstream: string | UpstreamSpec): string => {
    const key = allocateUpstreamKey(definitionKey('Stream', name), { role, upstream }, inlines)
    if (typeof upstream === 'string') return key
    const old = before?.inlines.find((each) => each.key === key && sameJson(each.spec, upstream))
    inlines.set(key, old ?? compileUpstream(key, upstream))
    return key
  }
  const given = spec.split?.branches ?? [{ upstream: spec.upstream }]
  const branches = given.map(({ upstream, weight = 1 }) => ({
    upstreamKey: upstream === undefined ? null : keyOf(upstream),
    weight,
  }))
  return {
    name,
    port: spec.port,
    hosts: spec.sni === undefined ? ANY_HOSTS : spec.sni.map(parseHost),
    branches,
    inlines: [...inlines.values()],
    proxyProtocol: spec.proxyProtocol ?? 'none',
    acceptsProxyProtocol: spec.acceptProxyProtocol ?? false,
    idleMs: toMilliseconds(spec.idleTimeout) ?? STREAM_IDLE_MS_DEFAULT,
    connectionsMax: spec.connectionsMax ?? STREAM_CONNECTIONS_MAX,
    definition,
  }
}

const ANY_HOSTS: readonly HostPattern[] = [ANY_HOST]

/** Returns the upstream key of the branch at a point on the combined weights, 0 ≤ point < 1. Null: close the connection. */
export function upstreamKeyAt({ branches }: CompiledStream, point: number): string | null {
  let left = Math.floor(point * branches.reduce((sum, { weight }) => sum + weight, 0))
  return branches.find(({ weight }) => (left -= weight) < 0)?.upstreamKey ?? null
}

/** Describes the upstream of a Stream, or every branch with its weight. */
export function describeUpstreams({ branches }: CompiledStream): string {
  return branches
    .map(
      ({ upstreamKey, weight }) =>
        `${upstreamKey ?? 'closed'}${branches.length > 1 ? ` x${weight}` : ''}`,
    )
    .join(' | ')
}

/** Reports host names that a Stream lists twice. */
export function issuesOfStream({ name, hosts }: CompiledStream): readonly CompileIssue[] {
  const seen = new Set<string>()
  return hosts.flatMap(({ text }, at) => {
    const isSecond = seen.has(text)
    seen.add(text)
    if (!isSecond) return []
    const message = `lists the host ${text} twice`
    return [{ kind: 'Stream', name, path: `spec.sni.${at}`, message } as const]
  })
}

/** Reports why a Stream cannot share its port with others. */
export function findConflicts(
  stream: CompiledStream,
  onPort: readonly CompiledStream[],
): readonly CompileIssue[] {
  const { groups } = stream.definition.spec
  const others = onPort.filter(({ definition }) => shareGroup(groups, definition.spec.groups))
  const issues: CompileIssue[] = []
  const add = (path: string, message: string): void => {
    issues.push({ kind: 'Stream', name: stream.name, path: `spec.${path}`, message })
  }
  if (others.length >= STREAMS_PER_PORT_MAX) {
    add('port', `at most ${STREAMS_PER_PORT_MAX} Streams on a port (STREAMS_PER_PORT_MAX)`)
  }
  const taken = indexHosts(others)
  for (const [at, { text }] of stream.hosts.entries()) {
    const other = taken.get(text)
    if (other === undefined) continue
    if (text === ANY_HOST.text) {
      add(
        'port',
        `Stream "${other.name}" also uses port ${stream.port} without sni: one of them must list hosts`,
      )
    } else add(`sni.${at}`, `is already used on port ${stream.port} by Stream "${other.name}"`)
  }
  const differing = others.find(
    (other) => other.acceptsProxyProtocol !== stream.acceptsProxyProtocol,
  )
  if (differing !== undefined) {
    const message = `must be the same as in Stream "${differing.name}", which uses the same port`
    add('acceptProxyProtocol', message)
  }
  return issues
}

/** Returns what a listener needs to know about a port. If Streams conflict, the earlier one wins. */
export function streamPort(port: number, streams: readonly CompiledStream[]): StreamPort {
  const byHost = indexHosts(streams)
  return {
    port,
    acceptsProxyProtocol: streams[0]?.acceptsProxyProtocol ?? false,
    needsName: [...byHost.keys()].some((text) => text !== ANY_HOST.text),
    byHost,
  }
}

function indexHosts(streams: readonly CompiledStream[]): ReadonlyMap<string, CompiledStream> {
  const byHost = new Map<string, CompiledStream>()
  for (const stream of streams) {
    for (const { text } of stream.hosts) if (!byHost.has(text)) byHost.set(text, stream)
  }
  return byHost
}

/**
 * Finds the Stream for a connection: by exact name, then by the longest parent domain, then any. `serverName` is lower case. It is
 * null if the client sent no server name or does not use TLS.
 */
export function matchStream(port: StreamPort, serverName: string | null): CompiledStream | null {
  for (const pattern of listPatterns(serverName)) {
    const stream = port.byHost.get(pattern)
    if (stream !== undefined) return stream
  }
  return null
}

/** Yields the patterns that match a name, the most specific first, in the same order as for APIs. */
export function* listPatterns(serverName: string | null): Generator<string, undefined> {
  if (serverName !== null) {
    yield serverName
    yield `.${serverName}`
    for (let dot = serverName.indexOf('.'); dot !== -1; dot = serverName.indexOf('.', dot + 1)) {
      const above = serverName.slice(dot + 1)
      yield `*.${above}`
      yield `.${above}`
    }
  }
  yield ANY_HOST.text
}
