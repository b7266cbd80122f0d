// A restore brings back the access that was removed after the backup. These functions find it, and remove it again.
import type { ConsumerRevocation } from '#shared/api/confirmation.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'

/** A revocation, without the Consumer that it applies to. */
export type Restriction = Pick<ConsumerRevocation, 'credential' | 'action' | 'expiresAt'>

type CredentialType = NonNullable<Restriction['credential']>['type']
/** The fields that Consumers and keys have in common. */
type Validity = { readonly enabled?: boolean | undefined; readonly expiresAt?: string | undefined }
/** `proof` identifies the secret, even if the credential was renamed. */
type Credential = Validity & {
  readonly type: CredentialType
  readonly id: string
  readonly proof: string
}

/**
 * Lists the access that `backup` grants and `served` does not, as far as `current` still grants it. So a credential that was created
 * after the restore is never listed, although the gateway lacks it. HMAC secrets are compared as they are: open them first.
 *
 * `served` is null if the gateway lacks the Consumer. That may also mean that it has left the gateway's group, so it is only disabled.
 */
export function findRestrictions(versions: {
  readonly backup: ConsumerSpec
  readonly served: ConsumerSpec | null
  readonly current: ConsumerSpec
}): readonly Restriction[] {
  const { backup, served, current } = versions
  if (served === null) return compareValidity(backup, { enabled: false }, current)
  const [inBackup, onGateway] = [credentialsByProof(backup), credentialsByProof(served)]
  const ofCredentials = listCredentials(current).flatMap((now): readonly Restriction[] => {
    const [then, reported] = [inBackup.get(now.proof), onGateway.get(now.proof)]
    const credential = { type: now.type, id: now.id }
    if (then === undefined) return []
    if (reported === undefined) return [{ credential, action: 'revoke' }]
    return compareValidity(then, reported, now).map((each) => ({ credential, ...each }))
  })
  return [...compareValidity(backup, served, current), ...ofCredentials]
}

/** Applies restrictions to a Consumer. The result never admits a request that `spec` refuses. An emptied list stays, as `[]`. */
export function restrict(spec: ConsumerSpec, restrictions: readonly Restriction[]): ConsumerSpec {
  const all = listCredentials(spec)
  const lists = Object.entries(spec.credentials ?? {}).map(([type, list = []]) => {
    const ids = all.filter((each) => each.type === type).map(({ id }) => id)
    const kept = list.flatMap((item, at) => {
      const own = restrictions.filter(
        ({ credential }) => credential?.type === type && credential.id === ids[at],
      )
      if (own.length === 0) return [item]
      // Only keys can be disabled or expire.
      return 'name' in item && own.every(({ action }) => action !== 'revoke')
        ? [shorten(item, own)]
        : []
    })
    return [type, kept]
  })
  const whole = restrictions.filter(({ credential }) => credential === undefined)
  return {
    ...shorten(spec, whole),
    ...(spec.credentials && { credentials: Object.fromEntries(lists) }),
  }
}

function compareValidity(
  backup: Validity,
  served: Validity,
  current: Validity,
): readonly Restriction[] {
  const { enabled, expiresAt } = served
  const isDisabled = enabled === false && backup.enabled !== false && current.enabled !== false
  const endsSooner = computeEndMs(served) < Math.min(computeEndMs(backup), computeEndMs(current))
  return [
    ...(isDisabled ? [{ action: 'disable' } as const] : []),
    ...(endsSooner ? [{ action: 'expire', expiresAt } as const] : []),
  ]
}

function shorten<T extends Validity>(subject: T, restrictions: readonly Restriction[]): T {
  let result = subject
  for (const { action, expiresAt } of restrictions) {
    if (action !== 'expire') result = { ...result, enabled: false }
    else if (computeEndMs({ expiresAt }) < computeEndMs(result)) result = { ...result, expiresAt }
  }
  return result
}

function computeEndMs({ expiresAt }: Validity): number {
  return expiresAt === undefined ? Infinity : Date.parse(expiresAt)
}

function credentialsByProof(spec: ConsumerSpec): ReadonlyMap<string, Credential> {
  return new Map(listCredentials(spec).map((each) => [each.proof, each]))
}

function listCredentials({ credentials = {} }: ConsumerSpec): readonly Credential[] {
  const { keys = [], basic = [], hmac = [], certificates = [], subjects = [] } = credentials
  const entry = (type: CredentialType, id: string, secret: unknown = id): Credential => ({
    type,
    id,
    proof: JSON.stringify([type, secret]),
  })
  return [
    ...keys.map(({ name, hash, enabled, expiresAt }) => ({
      ...entry('keys', name, hash),
      enabled,
      expiresAt,
    })),
    ...basic.map(({ username, hash }) => entry('basic', username, [username, hash])),
    ...hmac.map(({ keyId, secret }) => entry('hmac', keyId, [keyId, secret])),
    ...certificates.map(({ fingerprint }) => entry('certificates', fingerprint)),
    ...subjects.map(({ subject, issuer = '*' }) => entry('subjects', `${subject} ${issuer}`)),
  ]
}
