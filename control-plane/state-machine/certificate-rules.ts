import type { Definition } from '../../shared/definitions/kinds.ts'
import { isInScope } from '../../shared/definitions/token-scope.ts'
import { DEFAULT_GROUP, hasGroup } from '../../shared/groups.ts'
import {
  clientRulesText,
  DEFAULT_HOST,
  OTHER_PORTS,
  servedHosts,
  wildcardOf,
} from '../../shared/routing/client-rules.ts'
import type { CompileIssue } from '../../shared/routing/types.ts'
import type { StoredChange, WriteRequest } from '../ports.ts'
import type { Overlay } from './overlay.ts'

type Certificate = Extract<Definition, { kind: 'Certificate' }>

/** A Certificate with its hosts, which are costly to read. */
type Served = Certificate & { readonly hosts: readonly string[]; readonly rules: string }

/**
 * Issues of a write by a token with a scope or groups. Its Certificate must not take a host from another owner's wildcard or default,
 * and then admit clients whom that one refuses: every API on the host would be open to them, including those without `hosts`. It may
 * renew a Certificate that already does so. `config` has the definitions from before the changes.
 */
export function openedHostIssues(
  changes: readonly StoredChange[],
  { scope, groups }: Pick<WriteRequest, 'scope' | 'groups'>,
  config: Pick<Overlay, 'listOf'>,
): readonly CompileIssue[] {
  const written = changes.flatMap(({ after }) =>
    after?.value.kind === 'Certificate' ? after.value : [],
  )
  if (written.length === 0) return []
  const isOwn = (each: Certificate): boolean =>
    (scope === undefined || isInScope(scope, each)) &&
    (each.spec.groups ?? [DEFAULT_GROUP]).every((group) => groups?.allowed.includes(group) ?? true)
  const stored = config.listOf('Certificate').filter((each) => each.kind === 'Certificate')
  if (stored.every((each) => each.spec.clients === undefined || isOwn(each))) return []
  const ofOthers = stored.filter((each) => !isOwn(each)).map(withHosts)
  return written.flatMap((certificate) => {
    const { kind, name } = certificate
    const previous = stored.filter((each) => each.name === name).map(withHosts)
    const opened = findOpenedHost(withHosts(certificate), previous, ofOthers)
    if (opened === null) return []
    const message =
      `would serve ${opened.host} to clients whom Certificate "${opened.guard}" does not accept: use the same \`clients\`, ` +
      'or have it written once with a token for all definitions'
    return [{ kind, name, path: 'spec.clients', message }]
  })
}

function withHosts(certificate: Certificate): Served {
  const { spec } = certificate
  return { ...certificate, hosts: servedHosts(spec), rules: clientRulesText(spec.clients) }
}

function findOpenedHost(
  written: Served,
  previous: readonly Served[],
  ofOthers: readonly Served[],
): { readonly host: string; readonly guard: string } | null {
  const all = [written, ...previous, ...ofOthers]
  const groups = new Set(all.flatMap(({ spec }) => spec.groups ?? DEFAULT_GROUP))
  const ports = new Set([OTHER_PORTS, ...all.flatMap(({ spec }) => spec.ports ?? [])])
  const places = [...groups].flatMap((group) => [...ports].map((port) => ({ group, port })))
  for (const { group, port } of places) {
    const isHere = ({ spec }: Served): boolean =>
      hasGroup(spec.groups, group) && (spec.ports?.includes(port) ?? true)
    if (!isHere(written)) continue
    const granted = previous.find((each) => isHere(each) && each.rules === written.rules)?.hosts
    const here = ofOthers.filter(isHere)
    for (const host of written.hosts.filter((each) => !granted?.includes(each))) {
      // In the order in which gateways choose a Certificate.
      const [guard] = [host, wildcardOf(host), DEFAULT_HOST].flatMap((name) =>
        here.filter(({ hosts }) => hosts.includes(name)),
      )
      if (guard !== undefined && admitsMore(written, guard)) return { host, guard: guard.name }
    }
  }
  return null
}

/** With `ask`, the plugin `mtls` refuses clients without a certificate, so only other authorities admit more. */
function admitsMore(written: Served, guard: Served): boolean {
  if (guard.spec.clients === undefined || written.rules === guard.rules) return false
  return guard.spec.clients.mode === 'require' || written.spec.clients !== undefined
}
