import { canonical } from '../text/canonical-json.ts'
import type { TokenSpec } from '../definitions/consumers/access.ts'

/** The node or gateway that presents a token: its name, and the SHA-256 of its key in hex. */
export type TokenUse = { readonly name: string; readonly key: string }

/**
 * Whether a token admits a node or gateway. `known`: yes, it is already listed. `free`: yes, and it must be added to
 * the Token's list. The others are refusals.
 */
export type TokenResponse = 'known' | 'free' | 'other-name' | 'used-up'

/**
 * Checks whether a node or gateway may enrol with a token. The token may limit the `names` and the number of uses (`maxUses`).
 *
 * A gateway is identified by its name, because it may lose its key. A node is identified by name and key, so that a token found in a
 * shell history cannot be reused.
 */
export function tokenResponse(spec: TokenSpec, use: TokenUse): TokenResponse {
  const { role, enrolled = [] } = spec
  if (!isNamed(spec, use.name)) return 'other-name'
  const usesMax = tokenUsesMax(spec)
  if (usesMax === null) return 'known'
  const isGateway = role === 'gateway'
  const isKnown = enrolled.some(
    ({ name, key }) => name === use.name && (isGateway || key === use.key),
  )
  if (isKnown) return 'known'
  return enrolled.length < usesMax ? 'free' : 'used-up'
}

/** Whether the `names` of a token allow this name. */
export function isNamed({ names }: TokenSpec, name: string): boolean {
  return names === undefined || names.some((pattern) => isLike(name, pattern))
}

/** How many nodes or gateways a token admits. Null for any number. */
export function tokenUsesMax({ role, names, maxUses }: TokenSpec): number | null {
  if (maxUses !== undefined) return maxUses
  if (role === 'node') return 1
  return role === 'gateway' && names === undefined ? 1 : null
}

/** Describes whom a token admits: `gw1`, `edge-*`, `the next gateway that comes`. */
export function namesOfToken(spec: TokenSpec): string {
  const { role, names, enrolled = [] } = spec
  if (names !== undefined) return names.join(', ')
  const usesMax = tokenUsesMax(spec)
  if (usesMax === null) return `any ${role}`
  const known = [...new Set(enrolled.map(({ name }) => name))]
  const left = usesMax - known.length
  const next = left === 1 ? `the next ${role} that joins` : `the next ${left} ${role}s that join`
  return [...known, ...(left > 0 ? [next] : [])].join(', ')
}

/**
 * Returns a Token as it will be stored. If the new text omits the list of enrolled nodes or gateways, the old list stays. A new Token
 * for gateways starts with an empty list.
 */
export function withUses(spec: TokenSpec, standing: TokenSpec | undefined): TokenSpec {
  if (spec.enrolled !== undefined || (spec.role !== 'gateway' && spec.role !== 'node')) return spec
  const isSame = standing?.hash === spec.hash && standing.role === spec.role
  const enrolled = isSame ? standing.enrolled : spec.role === 'gateway' ? [] : undefined
  return enrolled === undefined ? spec : withEnrolled(spec, enrolled)
}

/** Returns the Token with another list of enrolled nodes or gateways. */
export function withEnrolled(
  spec: TokenSpec,
  enrolled: NonNullable<TokenSpec['enrolled']>,
): TokenSpec {
  // Canonical order: equal definitions must have equal texts.
  return canonical({ ...spec, enrolled }) as TokenSpec
}

/** `*` stands for any characters, once. */
function isLike(name: string, pattern: string): boolean {
  const at = pattern.indexOf('*')
  if (at === -1) return name === pattern
  const [before, after] = [pattern.slice(0, at), pattern.slice(at + 1)]
  const isLongEnough = name.length >= before.length + after.length
  return isLongEnough && name.startsWith(before) && name.endsWith(after)
}
