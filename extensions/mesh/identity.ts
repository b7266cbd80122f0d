import type { X509Certificate } from 'node:crypto'
import type { Trust } from './protocol.ts'

/** What a certificate of the mesh says about its gateway. */
export type MeshIdentity = {
  /** `spiffe://DOMAIN/GROUP`. */
  readonly uri: string
  readonly group: string
  readonly gateway: string
  /** Stands for the token that the gateway has used, without revealing it. */
  readonly credential: string
  /** The cluster that has issued the certificate, and its revision at that time. */
  readonly clusterId: string
  readonly revision: number
  /** Milliseconds since 1970. */
  readonly validToMs: number
  readonly certificate: X509Certificate
}

/** `Trust`, with its lists as sets. */
export type RevocationList = Pick<Trust, 'clusterId' | 'revision'> & {
  readonly grants: ReadonlySet<string>
  readonly revoked: ReadonlySet<string>
}

const SPIFFE_ID = /(?:^|, )URI:(spiffe:\/\/[a-z0-9.-]+\/([a-z0-9.-]+))(?:,|$)/

/** Reads a certificate whose signature was verified. Null: it is not that of a gateway. */
export function readMeshIdentity(certificate: X509Certificate | undefined): MeshIdentity | null {
  const [, uri, group] = SPIFFE_ID.exec(certificate?.subjectAltName ?? '') ?? []
  if (certificate === undefined || uri === undefined || group === undefined) return null
  const attribute = (name: string): string =>
    new RegExp(`^${name}=(.*)$`, 'm').exec(certificate.subject)?.[1] ?? ''
  return {
    uri,
    group,
    gateway: attribute('CN'),
    credential: attribute('OU'),
    clusterId: attribute('O'),
    revision: Number(attribute('serialNumber')),
    validToMs: certificate.validToDate.getTime(),
    certificate,
  }
}

/** Prepares `Trust` for `isRevoked`. */
export function toRevocationList({ clusterId, revision, grants, revoked }: Trust): RevocationList {
  return { clusterId, revision, grants: new Set(grants), revoked: new Set(revoked) }
}

/**
 * Whether a certificate has lost its validity. A deleted token leaves no trace on the nodes, so the list has the valid ones. Nodes send
 * it only when a token loses a right, so it says nothing about certificates that were issued later.
 */
export function isRevoked(identity: MeshIdentity, list: RevocationList): boolean {
  const { certificate, clusterId, credential, gateway, group, revision } = identity
  const subjects = [
    `gateway/${gateway}`,
    `certificate/${certificate.serialNumber.toLowerCase()}`,
    `certificate/${certificate.fingerprint256.replaceAll(':', '').toLowerCase()}`,
  ]
  if (subjects.some((subject) => list.revoked.has(subject))) return true
  if (clusterId === list.clusterId && revision > list.revision) return false
  return !list.grants.has(`${credential}/${group}`) && !list.grants.has(`${credential}/*`)
}
