import { lazy } from '#shared/base/lazy.ts'
import {
  findCertificates,
  readEarliestExpiry,
  toSeries,
  type CertificateField,
  type CertificateSeries,
} from '#shared/definitions/certificate-expiry.ts'
import { kindNames, writerOf, type Definition } from '#shared/definitions/kinds.ts'
import { decryptSecret } from '#shared/definitions/secrets/opened-secret.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { sliced } from '#shared/process/slices.ts'
import type { ApiContext } from './context.ts'

/** Consumers contain no certificates, and there may be a million. */
const searchedKinds = lazy(() =>
  kindNames().filter((kind) => kind !== 'Consumer' && writerOf(kind) === null),
)

const FOUND = new WeakMap<Definition, readonly CertificateField[]>()

/** Lists the certificates of this node, and those in all definitions. Only gateways can read the files that definitions name. */
export async function listCertificates(
  api: Pick<ApiContext, 'optionCertificates' | 'plane' | 'sealKeys' | 'tls'>,
): Promise<CertificateSeries[]> {
  const { plane, sealKeys, tls } = api
  const fields = api.optionCertificates.map(({ labels, ...value }): CertificateField => ({
    labels,
    value,
  }))
  const pairs = { cluster: tls?.credentials.pair, api: tls?.given?.pair, console: tls?.forBrowsers }
  for (const [use, pair] of Object.entries(pairs)) {
    const value = readEarliestExpiry(pair?.cert ?? '')
    if (value !== null)
      fields.push({ labels: { kind: 'node', name: plane.status().node, use }, value })
  }
  for (const kind of searchedKinds()) {
    for await (const definition of sliced(plane.state.view(kind)))
      fields.push(...getOrCreate(FOUND, definition, () => findCertificates(definition)))
  }
  return toSeries(fields, (reference) => {
    const found = 'secret' in reference ? plane.state.get('Secret', reference.secret) : null
    if (found?.kind !== 'Secret') return null
    const place = { kind: 'Secret', name: found.name, path: 'spec.value' } as const
    return decryptSecret(sealKeys, place, found.spec.value)
  })
}
