import type { TokenSpec } from '#shared/definitions/consumers/access.ts'
import type { Definition, DefinitionInput } from '#shared/definitions/kinds.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { isNamed, tokenResponse, withEnrolled, type TokenUse } from '#shared/callers/token-uses.ts'
import { TOKEN_USES_MAX } from '#shared/base/bounds.ts'
import type { Caller } from './caller.ts'
import { refusalOfUse } from './token-uses.ts'
import type { AccessView } from './verify-token.ts'
import { DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'

/** Whether a caller may act as a gateway. */
export type GatewayClaim = {
  /** Null if the caller may. */
  readonly refusal: RaftwayError | null
  /** The token does not list this gateway yet: its first use must be recorded. */
  readonly isNew: boolean
}

const GRANTED: GatewayClaim = { refusal: null, isNew: false }

/**
 * Checks that a caller may act as the gateway of this name. A gateway may use only the name in its certificate, or the
 * names that its token allows.
 */
export function claimGatewayName(
  gateway: string,
  { via, name, role }: Caller,
  token: TokenSpec | undefined,
): GatewayClaim {
  if (role !== 'gateway') return GRANTED
  if (via === 'certificate') return name === gateway ? GRANTED : refused(otherName(name, gateway))
  if (token === undefined)
    return refused(new RaftwayError('FORBIDDEN', 'the token no longer exists'))
  const response = tokenResponse(token, useOfBearer(gateway, token))
  if (response === 'known' || response === 'free')
    return { refusal: null, isNew: response === 'free' }
  return refused(refusalOfUse({ name, spec: token }, gateway, response))
}

/** A gateway that uses a bearer token has no key of its own, so the token's hash stands in for the key. */
export function useOfBearer(gateway: string, { hash }: TokenSpec): TokenUse {
  return { name: gateway, key: hash }
}

/**
 * Maps the name of each enrolled gateway that has not been forgotten to the name of its token. Revoked tokens own no names. If two
 * tokens enrolled the same name concurrently, the older token owns it.
 */
export function enrolledNames(tokens: Iterable<Definition>, view: AccessView): Map<string, string> {
  const newestFirst = [...tokens].toSorted((a, b) => b.createdRevision - a.createdRevision)
  return new Map(
    newestFirst.flatMap((token) =>
      gatewaysOf(token)
        .filter((gateway) => mayHold(token.name, gateway, view))
        .map((gateway) => [gateway, token.name] as const),
    ),
  )
}

/** The error for a token that claims a name owned by the token `owner`. Null if `owner` no longer owns any names. */
export function nameTaken(gateway: string, owner: string, view: AccessView): RaftwayError | null {
  if (!mayHold(owner, gateway, view)) return null
  const detail =
    `the name ${gateway} belongs to the token ${owner}: choose another --name, or free it with ` +
    `"raftway gateway forget ${gateway}" or "raftway token revoke ${owner}"`
  return new RaftwayError('FORBIDDEN', detail)
}

/**
 * Builds the writes that remove a gateway's name from the tokens that own it, and assign it to the token `heir`, if any. Past uses
 * still count, so those tokens cannot enrol an additional gateway.
 */
export function transfersOfName(
  tokens: Iterable<Definition>,
  gateway: string,
  heir: string | null,
) {
  const change = (current: Definition | undefined): DefinitionInput => {
    if (current?.kind !== 'Token') throw new RaftwayError('FORBIDDEN', 'the token no longer exists')
    const { kind, name, labels, spec } = current
    const uses = spec.enrolled ?? []
    const { key } = uses.find((use) => use.name === gateway) ?? useOfBearer(gateway, spec)
    const own = { name: gateway, key, ...(name === heir ? {} : { forgotten: true as const }) }
    const enrolled = [...uses.filter((use) => use.name !== gateway), own].slice(-TOKEN_USES_MAX)
    return {
      kind,
      name,
      ...(labels === undefined ? {} : { labels }),
      spec: withEnrolled(spec, enrolled),
    }
  }
  return [...tokens]
    .filter((token) => gatewaysOf(token).includes(gateway) !== (token.name === heir))
    .map(({ name }) => ({
      key: null,
      message:
        heir === null ? `forgot the gateway ${gateway}` : `${gateway} changed to the token ${heir}`,
      action: { type: 'edit', kind: 'Token', name, asked: { gateway, heir }, change } as const,
      ifConfigRevision: null,
      dryRun: false,
    }))
}

function gatewaysOf(token: Definition): readonly string[] {
  if (token.kind !== 'Token' || token.spec.role !== 'gateway') return []
  return (token.spec.enrolled ?? [])
    .filter(({ forgotten }) => forgotten !== true)
    .map(({ name }) => name)
}

function mayHold(token: string, gateway: string, view: AccessView): boolean {
  const spec = view.token(token)
  return spec?.role === 'gateway' && isNamed(spec, gateway) && !view.isRevoked(token)
}

function refused(refusal: RaftwayError): GatewayClaim {
  return { refusal, isNew: false }
}

function otherName(own: string, gateway: string): RaftwayError {
  const detail =
    `the certificate is for the gateway ${own}, which may not act as ${gateway}: start it with --name ${own}, or give ` +
    `${gateway} a token of its own, raftway token create --role gateway --names ${gateway}`
  return new RaftwayError('FORBIDDEN', detail)
}

/**
 * Returns the group of a gateway's call. `allowed`: the groups of its token. `wanted`: the group that the call specifies. `last`: the
 * one that the gateway joined last.
 */
export function groupOfCall(
  allowed: readonly string[] | undefined,
  { wanted, last }: { readonly wanted: string | undefined; readonly last: string | undefined },
): string {
  if (wanted !== undefined) return wanted
  if (last !== undefined && hasGroup(allowed, last)) return last
  return hasGroup(allowed, DEFAULT_GROUP) ? DEFAULT_GROUP : (allowed?.[0] ?? DEFAULT_GROUP)
}

/** Why a gateway with a token for these groups may not be in a group. Null if it may. */
export function refusalOfGroup(
  allowed: readonly string[] | undefined,
  group: string,
): string | null {
  if (hasGroup(allowed, group)) return null
  const [first = DEFAULT_GROUP, ...others] = allowed ?? []
  const own =
    others.length === 0
      ? `the group ${first}`
      : `the groups ${[first, ...others.slice(0, 4)].join(', ')}${others.length > 4 ? ' …' : ''}`
  return (
    `its token is for ${own}, not for ${group}: start it with --group ${first}, or give it another token, ` +
    `raftway token create --role gateway --groups ${group}`
  )
}
