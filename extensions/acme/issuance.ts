import { hash, X509Certificate } from 'node:crypto'
import type { ApiContext } from '#control-plane/api/context.ts'
import type { RequestedOperation, WriteRequest } from '#control-plane/ports.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { AcmeOptions } from './options.ts'
import { coversHost, hostsOfCertificate } from '#shared/definitions/certificate-hosts.ts'
import { toDefinitionInput, type Definition, secretPathsOf } from '#shared/definitions/kinds.ts'
import { managedFieldsOf, withManaged } from '#shared/definitions/managed.ts'
import type { ManagedError, ManagedStatus } from '#shared/definitions/managed-status.ts'
import type { Challenge } from './challenge.ts'
import { ACME_DIRECTORY_DEFAULT } from './manifest.ts'
import { isSealed } from '#shared/definitions/secrets/secret-values.ts'
import { openSecret, sealSecret, type SecretLocation } from '#shared/definitions/secrets/seal.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import { canonical } from '#shared/text/canonical-json.ts'
import type { IssuedCertificate, OrderRecord } from './kinds.ts'
import { readValidity } from './schedule.ts'
import { mapSecrets } from '#shared/definitions/secrets/secret-values.ts'

type Certificate = Extract<Definition, { kind: 'Certificate' }>
type Api = Pick<ApiContext, 'plane' | 'sealKeys' | 'clock'>

/** A write of the issuance. Omitted members keep their values. */
type Update = {
  readonly record?: Partial<OrderRecord>
  readonly challenges?: readonly Challenge[]
  /** What the order waits for. It is shown like an error, but causes no pause. */
  readonly waiting?: string
}

/**
 * A Certificate with `acme` and its AcmeOrder, as one attempt sees them. Every write is guarded by the revisions of both, so an attempt
 * fails if a user or another leader has written in the meantime. Keys in `record` are in plain text.
 */
export class Issuance {
  readonly name: string
  readonly acme: AcmeOptions
  readonly directory: string
  readonly hosts: readonly string[]
  readonly groups: readonly string[]
  /** Certificates with the same product are interchangeable. */
  readonly product: string
  /** Changes with everything that may turn a failure into a success. */
  readonly request: string
  record: OrderRecord
  certificate: Certificate
  readonly #api: Api
  #recordRevision: number

  /** Throws as `openKey`. */
  constructor(api: Api, certificate: Certificate, acme: AcmeOptions) {
    const { name, team, spec, createdRevision } = certificate
    this.#api = api
    this.name = name
    this.acme = acme
    this.certificate = certificate
    this.directory = acme.directory ?? ACME_DIRECTORY_DEFAULT
    this.hosts = [...new Set(hostsOfCertificate(spec))].sort()
    this.groups = spec.groups ?? [DEFAULT_GROUP]
    this.product = [this.directory, acme.profile ?? '-', acme.keyType ?? 'ecdsa'].join(' ')
    this.request = computeDigest([
      this.hosts,
      this.groups,
      acme,
      ...(team === undefined ? [] : [team]),
    ])
    const stored = api.plane.state.get('AcmeOrder', name)
    this.#recordRevision = stored?.revision ?? 0
    const known = parseRecord(stored)
    const owner = { createdRevision, ...(team !== undefined && { team }), groups: [...this.groups] }
    const isWider =
      known?.owner.team !== team ||
      this.groups.some((group) => !hasGroup(known?.owner.groups ?? [], group))
    // Another team may have taken the name. Keys must not reach gateways that never had them.
    const isOwn = known?.owner.createdRevision === createdRevision || !isWider
    this.record = known !== null && isOwn ? { ...this.#open(known), owner } : { owner, issued: [] }
    // Only the certificate for the current hosts moves to new groups, or to another team.
    if (isWider) this.record = { ...this.record, issued: this.current ? [this.current] : [] }
  }

  /** The newest issued certificate that fits the spec, even if it has expired. */
  get current(): IssuedCertificate | undefined {
    return this.issuedFor(this.hosts)
  }

  /** The certificate for gateways: `current`, or a newer one that lacks refused hosts. */
  get served(): IssuedCertificate | undefined {
    const { current, hosts, product } = this
    return this.record.issued.find(
      (each) =>
        each === current ||
        (each.isPartial &&
          each.product === product &&
          hosts.some((host) => coversAll(each.certificate, [host]))),
    )
  }

  /** The hosts of the pending or the next order. */
  get orderedHosts(): readonly string[] {
    return this.hosts.filter((host) => this.failure?.skippedHosts?.includes(host) !== true)
  }

  /** Returns the newest certificate of the spec's product that covers these hosts. */
  issuedFor(hosts: readonly string[]): IssuedCertificate | undefined {
    return this.record.issued.find(
      ({ product, certificate }) => product === this.product && coversAll(certificate, hosts),
    )
  }

  /** The last failure, unless the spec has changed since. */
  get failure(): OrderRecord['failure'] {
    const { failure } = this.record
    return failure?.request === this.request ? failure : undefined
  }

  /** The challenges that gateways have or are about to get. */
  get challenges(): readonly Challenge[] {
    return this.certificate.spec.status?.challenges ?? []
  }

  /** Seals a key for a path of a definition. Throws SEAL_KEY_MISSING. */
  seal(kind: string, path: string, value: unknown, name = this.name): { readonly sealed: string } {
    const [key] = this.#api.sealKeys
    if (key === undefined)
      throw new RaftwayError('SEAL_KEY_MISSING', 'The leader was started without --seal-key.')
    return { sealed: sealSecret(key, { kind, name, path }, String(value)) }
  }

  /** Commits the record, and what follows from it for the Certificate. Writes nothing if both are unchanged. Rejects as `plane.node.write`. */
  async save(
    message: string,
    { record: change, challenges = this.challenges, waiting }: Update = {},
  ): Promise<void> {
    const { name, certificate } = this
    const before = this.record
    this.record = { ...before, ...change }
    const { served: current } = this
    const status = {
      previous: current?.isPartial && this.#previousStatus(current),
      challenges: this.record.order && challenges.length > 0 ? challenges : undefined,
      error: this.#buildError(waiting),
      renewsAt:
        current && new Date(Math.max(current.renewsAtMs, current.keptUntilMs)).toISOString(),
    }
    const contents = current && {
      certificate: current.certificate,
      key: this.seal('Certificate', 'spec.key', current.key),
    }
    const hasStatus = Object.values(status).some((each) => each !== undefined)
    const fields = {
      ...managedFieldsOf(certificate),
      // Gateways would quarantine the Certificate, and with it the challenges for its replacement.
      ...(this.#isKeyLost && { certificate: undefined, key: undefined }),
      ...contents,
      status: hasStatus ? status : undefined,
    }
    const spec = mapKeys(this.record, (value, path) => this.seal('AcmeOrder', path, value))
    const operations: RequestedOperation[] = [
      {
        op: 'put',
        definition: toDefinitionInput(certificate),
        ifRevision: certificate.revision,
        ifChanged: true,
      },
      {
        op: 'put',
        definition: {
          kind: 'AcmeOrder',
          name,
          spec: canonical(spec) as OrderRecord,
        }, // It only sorts members.
        ifRevision: this.#recordRevision,
        ifChanged: true,
      },
    ]
    const managed = new Map([[definitionKey('Certificate', name), fields]])
    const { results } = await write(
      this.#api,
      `Certificate ${name}: ${message}`,
      operations,
      managed,
    ).catch((error: unknown) => {
      this.record = before
      throw error
    })
    for (const { kind, revision } of results) {
      if (kind === 'AcmeOrder') this.#recordRevision = revision
      else this.certificate = { ...withManaged(certificate, fields), revision }
    }
  }

  /** A host may be refused for a passing reason, so it keeps its last certificate until that expires. */
  #previousStatus(served: IssuedCertificate): ManagedStatus['previous'] {
    const missing = this.hosts.filter((host) => !coversAll(served.certificate, [host]))
    for (const { certificate, key } of this.record.issued) {
      const hosts = missing.filter((host) => coversAll(certificate, [host]))
      if (hosts.length > 0 && readValidity(certificate).toMs > this.#api.clock.now())
        return {
          hosts,
          certificate,
          key: this.seal('Certificate', 'spec.status.previous.key', key),
        }
    }
    return undefined
  }

  get #isKeyLost(): boolean {
    const { key } = this.certificate.spec
    const place = { kind: 'Certificate', name: this.name, path: 'spec.key' }
    if (this.record.renew !== true || !isSealed(key)) return false
    return !openSecret(this.#api.sealKeys, place, key.sealed).ok
  }

  /** A manual renewal gives up the keys that cannot be opened. Otherwise one node with a wrong seal key would cause new orders. */
  #open(known: OrderRecord): OrderRecord {
    const opened = mapKeys(known, (value, path) =>
      openKey(this.#api, { kind: 'AcmeOrder', name: this.name, path }, value, known),
    )
    const { issued, order } = opened
    return {
      ...opened,
      issued: issued.filter(({ key }) => key !== ''),
      order: order?.key === '' ? undefined : order,
    }
  }

  #buildError(waiting: string | undefined): ManagedError | undefined {
    const { failure } = this
    const iso = (ms: number): string => new Date(ms).toISOString()
    if (waiting === undefined)
      return (
        failure && {
          message: failure.message,
          since: iso(failure.sinceMs),
          retryAt: iso(failure.retryAtMs),
        }
      )
    return {
      message: waiting,
      since: this.certificate.spec.status?.error?.since ?? iso(this.#api.clock.now()),
    }
  }
}

/** Opens a stored key. If the leader cannot, returns an empty text during a manual renewal, and otherwise throws. */
export function openKey(
  { sealKeys }: Api,
  place: SecretLocation,
  value: unknown,
  { renew }: OrderRecord,
): string {
  const opened = isSealed(value) ? openSecret(sealKeys, place, value.sealed) : null
  if (opened?.ok === true) return opened.value
  if (renew === true) return ''
  throw new Error(
    `the key of the ${place.kind} was sealed with a key that the leader lacks: add it to --seal-key, or replace it with \`raftway cluster rotate certificate\``,
  )
}

/** Shows an error in the status of a Certificate, without changing its AcmeOrder. `status` is what else it keeps. Rejects as `plane.node.write`. */
export async function reportError(
  api: Api,
  certificate: Certificate,
  message: string,
  status = certificate.spec.status,
): Promise<void> {
  const { name, revision, spec } = certificate
  const error = {
    message,
    since: spec.status?.error?.since ?? new Date(api.clock.now()).toISOString(),
  }
  const fields = { ...managedFieldsOf(certificate), status: { ...status, error } }
  const put = {
    op: 'put',
    definition: toDefinitionInput(certificate),
    ifRevision: revision,
    ifChanged: true,
  } as const
  await write(
    api,
    `Certificate ${name}: ${message}`,
    [put],
    new Map([[definitionKey('Certificate', name), fields]]),
  )
}

/**
 * The name of the account for a Certificate. An authority remembers the hosts that an account has validated, so each team and set of groups has
 * its own: a team cannot get the certificates of another.
 */
export function accountName({
  team,
  spec: { acme, groups = [DEFAULT_GROUP] },
}: Certificate): string {
  const { directory = ACME_DIRECTORY_DEFAULT, email, externalAccount, dns } = acme ?? {}
  return computeDigest([
    directory,
    groups.toSorted(),
    email,
    externalAccount,
    dns?.authorization,
    ...(team === undefined ? [] : [team]),
  ])
}

/** Commits a write of this extension. Rejects as `plane.node.write`. */
export function write(
  { plane }: Pick<Api, 'plane'>,
  message: string,
  operations: readonly RequestedOperation[],
  managed?: WriteRequest['managed'],
) {
  const action = { type: 'operations', operations } as const
  // The rights of the Certificate's author were checked when it was written.
  const how = { key: null, ifConfigRevision: null, dryRun: false }
  return plane.node.write({ author: 'raftway', message, action, managed, ...how })
}

/** The spec of a stored AcmeOrder, with sealed keys. */
export function parseRecord(definition: Definition | undefined): OrderRecord | null {
  return (definition?.spec as OrderRecord | undefined) ?? null // Only this extension writes the kind.
}

/** Issued certificates of one Certificate that are kept for rollbacks. Their hosts or products differ. */
const ISSUED_MAX = 3

/** Adds a new certificate, and drops those that it replaces or that have expired, so that nothing can bring them back. */
export function withIssued(
  known: readonly IssuedCertificate[],
  added: IssuedCertificate,
  replaced: IssuedCertificate | undefined,
  nowMs: number,
): IssuedCertificate[] {
  const isReplaced = ({ product, certificate }: IssuedCertificate): boolean =>
    product === added.product && coversAll(added.certificate, hostsOfCertificate({ certificate }))
  const others = known.filter(
    (each) => each !== replaced && !isReplaced(each) && readValidity(each.certificate).toMs > nowMs,
  )
  return [added, ...others].slice(0, ISSUED_MAX)
}

/** Whether the first certificate of a chain is valid for all hosts. */
export function coversAll(chain: string, hosts: readonly string[]): boolean {
  const leaf = new X509Certificate(chain)
  return hosts.every((host) => coversHost(leaf, host))
}

/** 32 hex digits that identify canonical JSON. */
function computeDigest(value: unknown): string {
  return hash('sha256', JSON.stringify(value)).slice(0, 32)
}

function mapKeys(
  record: OrderRecord,
  change: (value: unknown, path: string) => unknown,
): OrderRecord {
  return mapSecrets(record, secretPathsOf('AcmeOrder'), change) as OrderRecord // Only the form of the keys changes.
}
