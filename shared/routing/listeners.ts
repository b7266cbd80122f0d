import type { Definition } from '../definitions/kinds.ts'
import { shareGroup } from '../groups.ts'
import { ISSUES_MAX } from '../limits.ts'
import type { CompiledStream } from './streams.ts'
import type { CompileIssue } from './types.ts'

export type ListenerDefinition = Extract<Definition, { kind: 'Listener' }>

/**
 * Reports written Listeners and Streams whose port is used by a Listener of the same group, and Listeners whose port is used by a
 * Stream.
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
          shareGroup(each.spec.groups, spec.groups),
      )
    if (other === undefined) continue
    const message = `is already used by ${other.kind} "${other.name}" in the same group: choose another port, or delete one of them`
    issues.push({ kind, name, path: 'spec.port', message })
  }
  return issues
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
