import {
  CERTIFICATE_MENTION,
  CERTIFICATE_METRICS,
  findCertificates,
  toSeries,
  type CertificateField,
  type CertificateReference,
  type CertificateSeries,
} from '#shared/definitions/certificate-expiry.ts'
import { decryptSecret } from '#shared/definitions/secrets/opened-secret.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { configKey, parseChange } from '../base/definition-text.ts'
import { Lines } from '../base/metrics/lines.ts'
import type { ConfigPipeline } from '../config/pipeline.ts'
import { readSmallFile } from '../upstream/connections/target-tls.ts'

type Parts = {
  readonly pipeline: Pick<ConfigPipeline, 'quarantine' | 'replica'>
  readonly guard: TargetGuard
  readonly sealKeys: SealKeys
}

/** The certificates in the definitions that a gateway serves. A definition is parsed only when it has changed. */
export class ServedCertificates {
  readonly #parts: Parts
  /** By the text of their definition. */
  #fields = new Map<string, readonly CertificateField[]>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Reads files and Secrets on each call, because they are renewed without a change of the definition. */
  list(): CertificateSeries[] {
    const { quarantine, replica } = this.#parts.pipeline
    const before = this.#fields
    this.#fields = new Map()
    for (const key of replica.texts.keys()) {
      const text = quarantine.textOf(key) ?? ''
      const definitions = () => (CERTIFICATE_MENTION.test(text) ? parseChange([text]).puts : [])
      this.#fields.set(text, before.get(text) ?? definitions().flatMap(findCertificates))
    }
    return toSeries([...this.#fields.values()].flat(), (reference) => this.#read(reference))
  }

  #read(reference: CertificateReference): string | null {
    const { pipeline, guard, sealKeys } = this.#parts
    if ('certFile' in reference) return readSmallFile(guard.filePath(reference.certFile)).toString()
    const place = { kind: 'Secret', name: reference.secret, path: 'spec.value' } as const
    const [secret] = parseChange([pipeline.quarantine.textOf(configKey(place)) ?? '']).puts
    return secret?.kind === 'Secret' ? decryptSecret(sealKeys, place, secret.spec.value) : null
  }
}

/** Formats the metrics of certificates for Prometheus. */
export function certificateLines(certificates: readonly CertificateSeries[]): string {
  const lines = new Lines('')
  for (const [name, help, valueOf] of CERTIFICATE_METRICS) {
    lines.family(name, 'gauge', help)
    for (const each of certificates) lines.value(name, each.labels, valueOf(each))
  }
  return lines.text()
}
