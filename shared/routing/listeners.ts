import type { Definition } from '../definitions/kinds.ts'
import type { StreamSpec } from '../definitions/stream.ts'
import { shareGroup } from '../base/groups.ts'
import { ISSUES_MAX } from '../base/bounds.ts'
import type { CompiledStream } from './streams.ts'
import type { CompileIssue } from './types.ts'

export type ListenerDefinition = Extract<Definition, { kind: 'Listener' }>

/**
 * Reports written Listeners and Streams whose port is used by a Listener of the same group, and Listeners whose port is used by a
 * Stream, unless they can share it.
 */
export function portConflicts(
  {
    listeners,
    streams,
  }: {
    readonly listeners: ReadonlyMap<string, ListenerDefinition>
    readonly streams: ReadonlyMap<string, CompiledStream>
  },
  isWritten: (kind: 'Listener' | 'Stream', name: string) => boolean,
): readonly CompileIssue[] {
  if (listeners.size === 0) return []
  const all = [...listeners.values(), ...streams.values().map(({ definition }) => definition)]
  const byPort = Map.groupBy(all, ({ spec }) => spec.port)
  const issues: CompileIssue[] = []
  for (const { kind, name, spec } of all) {
    if (!isWritten(kind, name) || issues.length >= ISSUES_MAX) continue
    const other = byPort
      .get(spec.port)
      ?.find(
        (each) =>
          (each.kind !== kind || (kind === 'Listener' && each.name !== name)) &&
          shareGroup(each.spec.groups, spec.groups) &&
          !canShare(each.spec, spec) &&
          !canShare(spec, each.spec),
      )
    if (other === undefined) continue
    const message = `is already used by ${other.kind} "${other.name}" in the same group: choose another port, or delete one of them. Only an https Listener and Streams with \`sni\` and without \`acceptProxyProtocol\` can share a port`
    issues.push({ kind, name, path: 'spec.port', message })
  }
  return issues
}

type PortUser = ListenerDefinition['spec'] | StreamSpec

/** Whether the first is a Listener that can hand the connections for the server names of the second, a Stream, over to it. */
export function canShare(listener: PortUser, stream: PortUser): boolean {
  if (!('protocol' in listener) || 'protocol' in stream) return false
  return (
    listener.protocol === 'https' && stream.sni !== undefined && stream.acceptProxyProtocol !== true
  )
}

/** Whether two `ports` fields have a port in common. Null means all ports. */
export function sharePort(a: readonly number[] | null, b: readonly number[] | null): boolean {
  return a === null || b === null || a.some((port) => b.includes(port))
}

/** The port that a request to a URL arrives on. Undefined if the text is only a path. */
export function portOfUrl(url: string): number | undefined {
  const [, scheme, authority = ''] = /^(https?):\/\/([^/?#]*)/i.exec(url) ?? []
  if (scheme === undefined) return undefined
  return Number(/:(\d+)$/.exec(authority)?.[1] ?? (scheme.toLowerCase() === 'https' ? 443 : 80))
}
