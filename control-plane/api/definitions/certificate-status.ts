import { X509Certificate } from 'node:crypto'
import {
  CERTIFICATES,
  type CertificateStatus,
  type SecretStatus,
} from '#shared/api/certificates.ts'
import { coversHost, hostsOfCertificate } from '#shared/definitions/certificate-hosts.ts'
import type { CertificateSpec } from '#shared/definitions/certificate.ts'
import { hasIssuer } from '#shared/definitions/certificate-issuers.ts'
import { managerOf } from '#shared/definitions/managed.ts'
import { secretFingerprint, isSealed } from '#shared/definitions/secrets/secret-values.ts'
import { sliced } from '#shared/process/slices.ts'
import { rawCall, sendLong } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { seenBy, type Sees } from './shown.ts'

const EXPIRING_MS_MAX = 30 * 86_400_000

/** `GET /v1/certificate-status` */
export const CERTIFICATE_STATUS_CALL = rawCall(CERTIFICATES.listCertificateStatus, async (call) => {
  const { api, request } = call
  const { revision } = api.plane.state
  await sendLong(
    call,
    'items',
    { items: await listCertificates(api, seenBy(api, request)) },
    revision,
  )
})

/** `GET /v1/secret-status` */
export const SECRET_STATUS_CALL = rawCall(CERTIFICATES.listSecretStatus, async (call) => {
  const { api, request } = call
  const { revision } = api.plane.state
  await sendLong(call, 'items', { items: await listSecrets(api, seenBy(api, request)) }, revision)
})

/** The state of each Certificate. */
export async function listCertificates(api: ApiContext, sees: Sees): Promise<CertificateStatus[]> {
  const items: CertificateStatus[] = []
  for await (const definition of sliced(api.plane.state.view('Certificate'))) {
    if (definition.kind !== 'Certificate' || !sees(definition)) continue
    const { name, spec } = definition
    const { isPending, ...contents } = readContents(spec)
    const { error, renewsAt } = spec.status ?? {}
    const known = { ...contents, source: managerOf(definition) ?? undefined, error, renewsAt }
    items.push({
      name,
      ...known,
      state: isPending ? 'pending' : certificateState(known, api.clock.now()),
    })
  }
  return items
}

/** The state of each Secret that has a source. */
export async function listSecrets(api: ApiContext, sees: Sees): Promise<SecretStatus[]> {
  const items: SecretStatus[] = []
  for await (const definition of sliced(api.plane.state.view('Secret'))) {
    const source = managerOf(definition)
    if (definition.kind !== 'Secret' || source === null || !sees(definition)) continue
    const { value, status } = definition.spec
    const fingerprint = isSealed(value) ? secretFingerprint(value) : undefined
    items.push({ name: definition.name, source, fingerprint, error: status?.error })
  }
  return items
}

type CertificateFacts = Omit<CertificateStatus, 'name' | 'state'>
type Contents = CertificateFacts & { readonly isPending: boolean }

const PARSED = new WeakMap<CertificateSpec, Contents>()

function readContents(spec: CertificateSpec): Contents {
  const known = PARSED.get(spec)
  if (known !== undefined) return known
  const hosts = [...hostsOfCertificate(spec)]
  if (spec.certificate === undefined) return { hosts, isPending: true }
  const leaf = new X509Certificate(spec.certificate)
  // oxlint-disable-next-line typescript/no-useless-default-assignment -- undefined for an empty name, despite its type
  const { issuer = '', validFromDate, validToDate, fingerprint256 } = leaf
  const contents = {
    hosts,
    issuer: /^CN=(.*)$/m.exec(issuer)?.[1] ?? issuer.replaceAll('\n', ', '),
    validFrom: validFromDate.toISOString(),
    validTo: validToDate.toISOString(),
    fingerprint: fingerprint256.replaceAll(':', '').toLowerCase(),
    isPending: hasIssuer(spec) && !hosts.every((host) => coversHost(leaf, host)),
  }
  PARSED.set(spec, contents)
  return contents
}

function certificateState(
  { validFrom = '', validTo = '', renewsAt = '' }: CertificateFacts,
  nowMs: number,
): CertificateStatus['state'] {
  const [fromMs, toMs] = [Date.parse(validFrom), Date.parse(validTo)]
  if (nowMs > toMs) return 'expired'
  if (nowMs < fromMs) return 'not yet valid'
  if (nowMs < Date.parse(renewsAt)) return 'valid'
  return toMs - nowMs < Math.min(EXPIRING_MS_MAX, (toMs - fromMs) / 3) ? 'expiring' : 'valid'
}
