import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { isInScope, type TokenScope } from '#shared/definitions/token-scope.ts'
import { DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import {
  clientRulesText,
  DEFAULT_HOST,
  OTHER_PORTS,
  servedHosts,
  coveringWildcard,
} from '#shared/routing/client-rules.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import type { StoredChange, WriteRequest } from '../../ports.ts'
import type { Overlay } from '../overlay.ts'

type Certificate = Extract<DefinitionInput, { kind: 'Certificate' }>
type Config = Pick<Overlay, 'listOf' | 'listStaged'>
type Place = { readonly group: string; readonly port: number; readonly host: string }

/** The limits of an editor's token. */
type Owner = {
  readonly scope?: TokenScope | undefined
  readonly groups?: readonly string[] | undefined
}

/** A Certificate with its hosts, which are costly to read. */
type CertificateWithHosts = Certificate & {
  readonly hosts: readonly string[]
  readonly rules: string
}

/**
 * Issues of a write by a token with a scope or groups. Its Certificate must not take a host from another owner's wildcard or default,
 * and then admit clients whom that one refuses: every API on the host would be open to them, including those without `hosts`. It may
 * renew a Certificate that already does so. `config` has the definitions from before the changes.
 */
export function openedHostIssues(
  changes: readonly StoredChange[],
  { scope, groups }: Pick<WriteRequest, 'scope' | 'groups'>,
  config: Config,
): readonly CompileIssue[] {
  const written = changes.flatMap(({ after }) => (isCertificate(after?.value) ? after.value : []))
  if (written.length === 0) return []
  const isOwn = (each: Certificate): boolean => owns({ scope, groups: groups?.allowed }, each)
  const stored = versionsIn(config)
  if (stored.every((each) => each.spec.clients === undefined || isOwn(each))) return []
  const ofOthers = stored.filter((each) => !isOwn(each)).map(withHosts)
  return written.flatMap((certificate) => {
    const { kind, name } = certificate
    const previous = stored.filter((each) => each.name === name).map(withHosts)
    const served = withHosts(certificate)
    const opened = listOpenedHosts(served, ofOthers, previous).find(
      (place) => !previous.some((each) => each.rules === served.rules && serves(each, place)),
    )
    if (opened === undefined) return []
    const message =
      `would serve ${opened.host} to clients whom Certificate "${opened.guard.name}" does not accept: use the same \`clients\`, ` +
      'or have it written once with a token for all definitions'
    return [{ kind, name, path: 'spec.clients', message }]
  })
}

/**
 * The same rule for the other order: issues of a wildcard or default with `clients` that would not protect a host, because a team's
 * Certificate already admits more clients there. Exceptions that the previous version had remain, and so do those of this write.
 */
export function bypassedGuardIssues(
  changes: readonly StoredChange[],
  config: Config,
): readonly CompileIssue[] {
  const written = changes.flatMap(({ after }) => (isCertificate(after?.value) ? after.value : []))
  const guards = written.filter(({ spec }) => spec.clients !== undefined).map(withHosts)
  if (guards.length === 0) return []
  const teams = config.listOf('Token').flatMap((token) => {
    if (token.kind !== 'Token' || token.spec.role !== 'editor') return []
    return token.spec.kinds?.includes('Certificate') === false ? [] : token.spec
  })
  const names = new Set(changes.flatMap(({ kind, name }) => (kind === 'Certificate' ? name : [])))
  const stored = versionsIn(config)
  return guards.flatMap((guard) => {
    const others = teams.filter((team) => !owns(team, guard))
    const previous = stored.filter(({ name }) => name === guard.name).map(withHosts)
    for (const each of stored) {
      if (names.has(each.name) || !others.some((team) => owns(team, each))) continue
      const served = withHosts(each)
      const opened = listOpenedHosts(served, [guard], previous).find(
        (place) => !previous.some((old) => findGuard(served, [old], place) !== undefined),
      )
      if (opened === undefined) continue
      const message =
        `would not protect ${opened.host}, because a team's Certificate "${each.name}" admits more clients there: give that one the same ` +
        '`clients`, or leave the host open by changing both in one request'
      return [{ kind: 'Certificate', name: guard.name, path: 'spec.clients', message } as const]
    }
    return []
  })
}

function isCertificate(definition: DefinitionInput | undefined): definition is Certificate {
  return definition?.kind === 'Certificate'
}

/** Staged versions count too, because canaries serve them. */
function versionsIn(config: Config): readonly Certificate[] {
  return [...config.listOf('Certificate'), ...config.listStaged()].filter(isCertificate)
}

function owns({ scope, groups }: Owner, certificate: Certificate): boolean {
  const isInGroups = (certificate.spec.groups ?? [DEFAULT_GROUP]).every(
    (group) => groups === undefined || hasGroup(groups, group),
  )
  return isInGroups && (scope === undefined || isInScope(scope, certificate))
}

function withHosts(certificate: Certificate): CertificateWithHosts {
  const { spec } = certificate
  return { ...certificate, hosts: servedHosts(spec), rules: clientRulesText(spec.clients) }
}

/** The places where `served` admits more clients than one of `guards` would. Groups and ports of `previous` count as separate places. */
function* listOpenedHosts(
  served: CertificateWithHosts,
  guards: readonly CertificateWithHosts[],
  previous: readonly CertificateWithHosts[],
): Generator<Place & { readonly guard: CertificateWithHosts }> {
  const all = [served, ...previous, ...guards]
  const groups = new Set(all.flatMap(({ spec }) => spec.groups ?? DEFAULT_GROUP))
  const ports = new Set([OTHER_PORTS, ...all.flatMap(({ spec }) => spec.ports ?? [])])
  const listeners = [...groups].flatMap((group) => [...ports].map((port) => ({ group, port })))
  for (const listener of listeners) {
    for (const host of served.hosts) {
      const place = { ...listener, host }
      const guard = serves(served, place) ? findGuard(served, guards, place) : undefined
      if (guard !== undefined) yield { ...place, guard }
    }
  }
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
