import type { ImportedDefinition } from '../../source.ts'
import { Names } from '../../parts/names.ts'
import type { Context } from '../context.ts'
import type { Field } from '../field.ts'
import type { Plugins } from '../model.ts'

/**
 * Returns the plugins that admit only the listed client certificates. Tyk checks them on every path, also in keyless APIs. Returns a
 * text if the check cannot be converted.
 */
export function certificatePlugins(
  list: Field,
  { hasLogin }: { readonly hasLogin: boolean },
  { certificates, remarks }: Context,
): Plugins | string {
  // An id is the organisation and the SHA-256 of the certificate. Other entries are paths of files.
  const fingerprints = list.texts.flatMap((id) => /[0-9a-f]{64}$/.exec(id)?.[0] ?? [])
  if (hasLogin || fingerprints.length === 0 || fingerprints.length < list.texts.length) {
    const what = hasLogin
      ? 'client certificates in addition to a login'
      : 'the list of client certificates'
    remarks.lost(
      list,
      `${what} cannot be imported. The API responds with 503 until you add \`mtls\``,
    )
    return what
  }
  remarks.changed(
    list,
    'add `clients` with their authority to the Certificate of the host. Until then, clients get 401',
  )
  const role = `certificates-${certificates.size + 1}`
  certificates.set(role, fingerprints)
  return { mtls: {}, roles: { all: [role] } }
}

/** Returns a Consumer for each listed certificate. `taken`: the Consumers of keys. */
export function certificateConsumers(
  { certificates }: Context,
  taken: readonly ImportedDefinition[],
): readonly ImportedDefinition[] {
  const names = new Names()
  for (const { name } of taken) names.allocate(name, '')
  return Array.from(new Set([...certificates.values()].flat()), (fingerprint) => {
    const roles = [...certificates].flatMap(([role, all]) =>
      all.includes(fingerprint) ? role : [],
    )
    const name = names.allocate(`certificate-${fingerprint.slice(0, 12)}`, '')
    return {
      kind: 'Consumer',
      name,
      spec: { roles, credentials: { certificates: [{ fingerprint }] } },
    }
  })
}
