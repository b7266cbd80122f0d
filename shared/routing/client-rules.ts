import { hostsOfCertificate } from '../definitions/certificate-hosts.ts'
import type { CertificateSpec } from '../definitions/certificate.ts'
import type { Definition } from '../definitions/kinds.ts'
import type { CompileIssue } from './types.ts'
import { DEFAULT_GROUP, hasGroup } from '../base/groups.ts'

/** The parts of a Certificate's spec that specify which client certificates it accepts. */
type ClientRules = { readonly mode: string; readonly authorities: string } | undefined

/** Represents all hosts without a Certificate, which the `default` Certificates serve. */
export const DEFAULT_HOST = ''

/** The base64 text of each certificate in a PEM text, without white space. */
export function pemBodies(pem: string): readonly string[] {
  const blocks = pem.matchAll(/-----BEGIN CERTIFICATE-----([^-]*)-/g)
  return Array.from(blocks, ([, body = '']) => body.replaceAll(/\s/g, ''))
}

/** A string that is equal for equal `clients`, regardless of the order and line breaks of the authorities. */
export function clientRulesText(clients: ClientRules): string {
  if (clients === undefined) return ''
  return [clients.mode, ...new Set(pemBodies(clients.authorities).toSorted())].join(' ')
}

/** The hosts of a Certificate, with DEFAULT_HOST if it is a default. */
export function servedHosts(
  spec: Parameters<typeof hostsOfCertificate>[0] & { readonly default?: boolean | undefined },
): readonly string[] {
  return [...new Set(hostsOfCertificate(spec)), ...(spec.default === true ? [DEFAULT_HOST] : [])]
}

/** The message for a Certificate whose `clients` differ from those of another Certificate for the same host. */
export function differingClients(other: string, host: string): string {
  const both = host === DEFAULT_HOST ? 'is also a default' : `also serves ${host}`
  return `differs from \`clients\` of Certificate "${other}", which ${both}: use the same \`clients\` in both, or delete one`
}

/** The wildcard that covers a host. */
export function coveringWildcard(host: string): string {
  return `*${host.slice(Math.max(0, host.indexOf('.')))}`
}

/**
 * Reports Certificates that would silently disable client authentication: their `clients` differ from those of another one for the
 * same group, port and host, or they take a host from a wildcard that requires client certificates. `kept` are the stored Certificates that stay as
 * they are. Conflicts among them are not reported, so that they do not block other writes.
 */
export function clientRuleIssues(
  written: readonly Definition[],
  kept: readonly Definition[] = [],
): readonly CompileIssue[] {
  const all = [...kept, ...written].filter((each) => each.kind === 'Certificate')
  if (all.every(({ spec }) => spec.clients === undefined)) return []
  const groups = new Set(all.flatMap(({ spec }) => spec.groups ?? DEFAULT_GROUP))
  const issues = [...groups].flatMap((group) => {
    const inGroup = all.filter(({ spec }) => hasGroup(spec.groups, group))
    return [...byPort(inGroup).values()].flatMap((onPort) => issuesOnPort(onPort, written))
  })
  return [...new Map(issues.map((issue) => [issue.name, issue])).values()]
}

/** Represents all ports that no Certificate lists. */
export const OTHER_PORTS = 0

/** The Certificates that apply to each listed port, and to OTHER_PORTS, in their given order. */
export function byPort<T extends { readonly spec: Pick<CertificateSpec, 'ports'> }>(
  all: readonly T[],
): ReadonlyMap<number, readonly T[]> {
  const ports = new Set([OTHER_PORTS, ...all.flatMap(({ spec }) => spec.ports ?? [])])
  return new Map(
    ports
      .values()
      .map((port) => [port, all.filter(({ spec }) => spec.ports?.includes(port) ?? true)]),
  )
}

function issuesOnPort(
  all: readonly Extract<Definition, { kind: 'Certificate' }>[],
  written: readonly Definition[],
): readonly CompileIssue[] {
  if (all.every(({ spec }) => spec.clients === undefined)) return []
  const served = all.flatMap(({ name, spec }) =>
    servedHosts(spec).map((host) => ({
      name,
      host,
      mode: spec.clients?.mode,
      rules: clientRulesText(spec.clients),
    })),
  )
  const byHost = Map.groupBy(served, ({ host }) => host)
  const isWritten = new Set(
    written.filter(({ kind }) => kind === 'Certificate').map(({ name }) => name),
  )
  const messages = new Map<string, string>()
  for (const { name, host, mode, rules } of served) {
    const [first] = byHost.get(host) ?? []
    if (first !== undefined && first.rules !== rules && isWritten.has(name)) {
      messages.set(name, differingClients(first.name, host))
    }
    const wildcard = byHost.get(coveringWildcard(host))?.find((other) => other.mode === 'require')
    if (wildcard === undefined || mode === 'require' || wildcard.host === host) continue
    const message =
      `Certificate "${name}" would serve ${host} without the client certificates that Certificate "${wildcard.name}" requires: ` +
      `require them in both, or list the protected hosts in \`hosts\` of "${wildcard.name}"`
    const blamed = [name, wildcard.name].find((each) => isWritten.has(each))
    if (blamed !== undefined) messages.set(blamed, message)
  }
  return Array.from(messages, ([name, message]) => ({
    kind: 'Certificate',
    name,
    path: 'spec.clients',
    message,
  }))
}
