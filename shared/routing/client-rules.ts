import { hostsOfCertificate } from '../definitions/certificate-hosts.ts'
import type { Definition } from '../definitions/kinds.ts'
import type { CompileIssue } from './types.ts'

/** The parts of a Certificate's spec that say which client certificates it accepts. */
type ClientRules = { readonly mode: string; readonly authorities: string } | undefined

/** Stands for all hosts without a Certificate, which those with `default` serve. */
export const DEFAULT_HOST = ''

/** The base64 text of each certificate in a PEM text, without white space. */
export function pemBodies(pem: string): readonly string[] {
  const blocks = pem.matchAll(/-----BEGIN CERTIFICATE-----([^-]*)-/g)
  return Array.from(blocks, ([, body = '']) => body.replaceAll(/\s/g, ''))
}

/** A text that is equal for equal `clients`, whatever the order and the line breaks of the authorities. */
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

/**
 * Reports Certificates whose `clients` differ from those of an earlier one in the list for the same host. Otherwise a renewal
 * could turn client authentication off without anybody noticing.
 */
export function clientRuleIssues(definitions: readonly Definition[]): readonly CompileIssue[] {
  const certificates = definitions.filter((each) => each.kind === 'Certificate')
  if (certificates.every(({ spec }) => spec.clients === undefined)) return []
  const firsts = new Map<string, { readonly name: string; readonly rules: string }>()
  return certificates.flatMap(({ kind, name, spec }) => {
    const rules = clientRulesText(spec.clients)
    for (const host of servedHosts(spec)) {
      const first = firsts.get(host) ?? { name, rules }
      firsts.set(host, first)
      if (first.rules === rules) continue
      return [{ kind, name, path: 'spec.clients', message: differingClients(first.name, host) }]
    }
    return []
  })
}
