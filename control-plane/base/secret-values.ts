import { decryptSecret } from '#shared/definitions/secrets/opened-secret.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { maySendTo } from '#shared/definitions/secrets/secret-hosts.ts'
import { groupsText } from '#shared/base/groups.ts'
import { allowsCertificate } from '#shared/routing/groups/credential-groups.ts'
import type { StateReader } from '../ports.ts'

/**
 * The value of the Secret in `authorization`, which is sent to `url`, or null. `groups` are those of the Certificate that needs it.
 * Throws if its Secret is not available.
 */
export function resolveAuthorization(
  {
    authorization,
    url,
    groups,
  }: {
    readonly authorization?: { readonly secret: string } | undefined
    readonly url: string
    readonly groups?: readonly string[]
  },
  { state, sealKeys }: { readonly state: Pick<StateReader, 'get'>; readonly sealKeys: SealKeys },
): string | null {
  if (authorization === undefined) return null
  const name = authorization.secret
  const found = state.get('Secret', name)
  if (found?.kind !== 'Secret') throw new Error(`there is no Secret ${name}`)
  if (!maySendTo(found.spec.hosts, url)) throw new Error(`the Secret ${name} is not for this host`)
  if (groups !== undefined && !allowsCertificate(found.spec, groups))
    throw new Error(`\`groups\` of the Secret ${name} do not include ${groupsText(groups)}`)
  return decryptSecret(sealKeys, { kind: 'Secret', name, path: 'spec.value' }, found.spec.value)
}
