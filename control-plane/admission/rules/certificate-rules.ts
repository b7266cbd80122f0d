import { DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { isBuiltInTeam, teamOf } from '#shared/definitions/ownership.ts'
import {
  clientRuleIssues,
  clientRulesText,
  DEFAULT_HOST,
  OTHER_PORTS,
  servedHosts,
  coveringWildcard,
} from '#shared/routing/client-rules.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import { stagedDefinition } from '../overlay.ts'
import type { ProposedConfig } from '../proposed-config.ts'
import type { ProposedWrite } from '../rule.ts'

type Certificate = Extract<DefinitionInput, { kind: 'Certificate' }>
type Place = { readonly group: string; readonly port: number; readonly host: string }

/** A Certificate with its hosts, which are costly to read. */
type CertificateWithHosts = Certificate & {
  readonly hosts: readonly string[]
  readonly rules: string
}

/** A place where the Certificate `served` admits clients whom `guard` would refuse. */
type Opening = Place & { readonly served: string; readonly guard: string }

/**
 * Issues of Certificates that disagree on the clients of a host. Also, a team's Certificate must not take a host from another team's
 * wildcard or default, and then admit clients whom that one refuses: every API on the host would be open to them, including those
 * without `hosts`.
 */
export function certificateIssues(write: ProposedWrite): readonly CompileIssue[] {
  const written = write.changes.flatMap(({ after }) =>
    after?.kind === 'Certificate' ? after.value : [],
  )
  if (written.length === 0) return []
  const kept = write.stored.listOf('Certificate').filter((each) => !write.isWritten(each))
  const known = new Set(listOpenings(write.stored).map((each) => JSON.stringify(each)))
  const added = listOpenings(write).filter((each) => !known.has(JSON.stringify(each)))
  const opened = added.slice(0, 1).map(({ served, guard, host }) => {
    const [name, message] = write.isWritten({ kind: 'Certificate', name: served })
      ? [
          served,
          `would serve ${host} to clients whom Certificate "${guard}" does not accept: use the same \`clients\``,
        ]
      : [
          guard,
          `would not protect ${host}, because another team's Certificate "${served}" admits more clients there: give that one the same \`clients\``,
        ]
    return { kind: 'Certificate', name, path: 'spec.clients', message } as const
  })
  return [...clientRuleIssues(written, kept), ...opened]
}

/** Staged versions count too, because canaries serve them. */
function listOpenings(config: Pick<ProposedConfig, 'listOf'>): readonly Opening[] {
  const versions = [
    ...config.listOf('Certificate'),
    ...config.listOf('StagedChange').flatMap(stagedDefinition),
  ]
  const stored = versions.filter((each) => each.kind === 'Certificate')
  const isOfTeam = (each: Certificate): boolean => !isBuiltInTeam(teamOf(each))
  if (!stored.some(isOfTeam) || stored.every(({ spec }) => spec.clients === undefined)) return []
  const all = stored.map((each) => ({
    ...each,
    hosts: servedHosts(each.spec),
    rules: clientRulesText(each.spec.clients),
  }))
  return all.filter(isOfTeam).flatMap((served) => {
    const guards = all.filter((each) => each.team !== served.team)
    const ports = new Set([OTHER_PORTS, ...all.flatMap(({ spec }) => spec.ports ?? [])])
    const groups = new Set(all.flatMap(({ spec }) => spec.groups ?? DEFAULT_GROUP))
    const listeners = [...groups].flatMap((group) => [...ports].map((port) => ({ group, port })))
    const places = listeners.flatMap((each) => served.hosts.map((host) => ({ ...each, host })))
    return places.flatMap((place) => {
      const guard = serves(served, place) ? findGuard(served, guards, place) : undefined
      return guard === undefined ? [] : { ...place, served: served.name, guard: guard.name }
    })
  })
}

/** Returns one of the Certificates that gateways would choose without `served`, if `served` admits more clients. */
function findGuard(
  served: CertificateWithHosts,
  guards: readonly CertificateWithHosts[],
  place: Place,
): CertificateWithHosts | undefined {
  // In the order in which gateways choose a Certificate.
  return [place.host, coveringWildcard(place.host), DEFAULT_HOST]
    .map((host) => guards.filter((each) => serves(each, { ...place, host })))
    .find((chosen) => chosen.length > 0)
    ?.find((guard) => admitsMore(served, guard))
}

function serves({ hosts, spec }: CertificateWithHosts, { group, host, port }: Place): boolean {
  return (
    hosts.includes(host) && hasGroup(spec.groups, group) && (spec.ports?.includes(port) ?? true)
  )
}

/** With `ask`, the plugin `mtls` refuses clients without a certificate, so only other authorities admit more. */
function admitsMore(written: CertificateWithHosts, guard: CertificateWithHosts): boolean {
  if (guard.spec.clients === undefined || written.rules === guard.rules) return false
  return guard.spec.clients.mode === 'require' || written.spec.clients !== undefined
}
