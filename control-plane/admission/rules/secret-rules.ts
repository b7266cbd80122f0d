import { getOrCreate } from '#shared/base/get-or-create.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { maySendTo, toSecretHost } from '#shared/definitions/secrets/secret-hosts.ts'
import { NAMED_UPSTREAM, findSecretUses } from '#shared/definitions/secrets/secret-uses.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import type { ProposedConfig } from '../proposed-config.ts'

type Secret = Extract<Definition, { kind: 'Secret' }>

/**
 * Issues of edited definitions that would send a Secret to a host that it does not allow. Gateways check that again for each request.
 * Yields after each definition.
 */
export function* secretHostIssues({
  edited,
  after,
}: ProposedConfig): Generator<undefined, readonly CompileIssue[]> {
  /** Many APIs may send the same Secret to the same Upstream, which may have a thousand targets. */
  const known = new Map<string, string | null>()
  const findForbidden = ({ name, spec: { hosts } }: Secret, url: string): string | null => {
    if (hosts === undefined) return null
    if (!url.startsWith(NAMED_UPSTREAM)) return maySendTo(hosts, url) ? null : url
    return getOrCreate(known, `${name} ${url}`, () => {
      const upstream = after('Upstream', url.slice(NAMED_UPSTREAM.length))
      const targets = upstream?.kind === 'Upstream' ? (upstream.spec.targets ?? []) : []
      return targets.find((target) => !maySendTo(hosts, target.url))?.url ?? null
    })
  }
  const issues: CompileIssue[] = []
  for (const definition of edited) {
    yield
    const { kind, name } = definition
    for (const { secret, path, sentTo, isForTargets } of findSecretUses(definition)) {
      const stored = after('Secret', secret)
      const found = stored?.kind === 'Secret' ? stored : null
      if (kind === 'Defaults' && isForTargets === true && found?.spec.hosts === undefined) {
        const message =
          `would send the Secret "${secret}" to the targets of every API, including those that others write: specify in \`hosts\` of ` +
          'the Secret which hosts may receive it'
        issues.push({ kind, name, path, message })
      }
      const url = found && sentTo && findForbidden(found, sentTo.url)
      if (sentTo === null || url === null) continue
      const cure = url.startsWith('api:')
        ? 'to another API, but it is restricted to certain hosts: reference it in `headers` of the internal API'
        : `to a host that it does not allow: use another Secret, or add "${toSecretHost(url)}" to \`hosts\` of the Secret`
      issues.push({
        kind,
        name,
        path: sentTo.path,
        message: `would send the Secret "${secret}" ${cure}`,
      })
    }
  }
  return issues
}
