import { lazy } from '../base/lazy.ts'
import type { Issue } from '../base/errors.ts'
import { registered } from '../registry/registry.ts'
import { findMember, type SpecMember } from './spec-member.ts'
import type { SecretPath } from '../registry/kind-spec.ts'

// No schemas here, so that gateways can load this file.

/** The options of each issuer, by its member in the spec of a Certificate. Its extension adds them with `declare module`. */
export interface CertificateIssuers {}

/** Finds the problems of an issuer's options with the `hosts` of their Certificate. Paths begin at the spec. */
type Validator<Options> = { validate(options: Options, hosts: readonly string[]): readonly Issue[] }

/** Gets certificates for the `hosts` of a Certificate, and stores them in its spec on the leader: see `managed.ts`. */
export type CertificateIssuer<Options> = SpecMember<Options> & {
  readonly validator: () => Promise<Validator<Options>>
  /** Lists the URLs that nodes call for these options. Paths begin at the member. */
  urls(options: Options): readonly { readonly path: string; readonly url: string | undefined }[]
  /** Paths of the secrets in its members of `status`. Gateways must be able to open them. */
  readonly statusSecrets?: readonly SecretPath[]
}

/** The issuers of all extensions, by name. */
export const certificateIssuers = lazy(
  (): ReadonlyMap<string, CertificateIssuer<unknown>> =>
    new Map(
      registered().extensions.flatMap((each) =>
        Object.entries<CertificateIssuer<unknown>>(each.certificateIssuers ?? {}),
      ),
    ),
)

/** Paths of the secrets that issuers keep in the spec of a Certificate. */
export const issuerSecrets = lazy((): readonly SecretPath[] =>
  [...certificateIssuers().values()].flatMap(({ statusSecrets = [] }) =>
    statusSecrets.map((path) => ['status', ...path]),
  ),
)

/** Whether the spec of a Certificate names an issuer. Its certificate may then lack some of its `hosts`. */
export function hasIssuer(spec: Readonly<Record<string, unknown>>): boolean {
  return findMember(certificateIssuers(), spec) !== null
}
