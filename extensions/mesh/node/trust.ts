import { createPublicKey, hash, type KeyObject } from 'node:crypto'
import type { ApiContext } from '#control-plane/api/context.ts'
import type { Sender } from '#control-plane/fleet/rate-budget.ts'
import { BOOTSTRAP_NAME, type Definition } from '#shared/definitions/kinds.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { ALL_GROUPS, DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import { Listeners } from '#shared/base/listeners.ts'
import type { SettingsOf } from '#shared/process/options.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'
import type { MESH_NODE_OPTIONS } from '../options.ts'
import type { Trust } from '../protocol.ts'
import type { RootSpecs } from '../schemas.ts'
import { openMeshAuthority, type MeshAuthority } from './authority.ts'

/** A certificate is renewed after this share of its lifetime, so it outlives an outage of the nodes by the rest. */
const RENEWAL_SHARE = 1 / 7
/** Certificates that wait to be signed on one node. Further gateways try again later. */
const WAITING_MAX = 512
const RETIREMENT_CHECK_MS = 1_000

/** The root of a cluster that has never rotated it. It needs no definition, so a node can issue certificates without a leader. */
const FIRST_ROOTS: RootSpecs = [{ id: 'first' }]
/** The credential of gateways without a token. */
const NO_TOKEN = 'none'

type TokenGrant = { readonly credential: string; readonly groups: readonly string[] }

/** Returns the roots that are trusted at a time, in milliseconds since 1970. */
export function listRoots(definition: Definition | undefined, nowMs: number): RootSpecs {
  const roots = definition?.kind === 'MeshAuthority' ? definition.spec.roots : FIRST_ROOTS
  return roots.filter(({ retiresAt }) => retiresAt === undefined || Date.parse(retiresAt) > nowMs)
}

/** Issues certificates, and knows which ones are valid, by this node's copy of the tokens, revocations and roots. */
export class TrustKeeper {
  readonly #listeners = new Listeners()
  /** Called when gateways need the new `trust`: a root has changed, or a token has lost a right. */
  readonly onChange = this.#listeners.add
  /** Null until this node has joined its cluster. */
  trust: Trust | null = null
  readonly #api: ApiContext
  readonly #options: SettingsOf<typeof MESH_NODE_OPTIONS>
  #tokens = new Map<string, TokenGrant>()
  #revoked = new Set<string>()
  #authority: { readonly ids: string; readonly opened: Promise<MeshAuthority> } | null = null
  #roots: readonly string[] | null = null
  #signing: Promise<unknown> = Promise.resolve()
  #waiting = 0

  constructor(
    api: ApiContext,
    options: SettingsOf<typeof MESH_NODE_OPTIONS>,
    stack: AsyncDisposableStack,
  ) {
    this.#api = api
    this.#options = options
    stack.defer(api.clock.every(RETIREMENT_CHECK_MS, () => this.#openRoots()))
    // A snapshot may hide a token that was created and deleted.
    stack.defer(api.plane.onReset(() => this.#readAccess('always')))
    stack.defer(
      api.plane.onApplied(({ changes }) => {
        const kinds = changes.map((each) => (each.op === 'put' ? each.definition : each).kind)
        if (kinds.includes('Token') || kinds.includes('Revocation')) this.#readAccess('if narrowed')
        if (kinds.includes('MeshAuthority')) this.#openRoots()
      }),
    )
    this.#openRoots()
  }

  /** Whether the token of a gateway still lets it join its group. */
  isValid({ name, group, token }: Sender): boolean {
    if (this.#revoked.has(`gateway/${name}`)) return false
    const grant = this.#tokens.get(token ?? '')
    return grant !== undefined && hasGroup(grant.groups, group)
  }

  /** Returns what stands for a token in certificates. Undefined if the token is not valid. */
  identifyToken(token: string | null | undefined): string | undefined {
    return this.#tokens.get(token ?? '')?.credential
  }

  /**
   * Issues a certificate for the group of a gateway. It expires by `untilMs`, in milliseconds since 1970. Rejects with INVALID_REQUEST,
   * FORBIDDEN, NOT_FORMED or OVERLOADED.
   */
  async issue(
    sender: Sender,
    pem: string,
    untilMs: number | null,
  ): Promise<{ chain: string; renewAfterMs: number }> {
    const publicKey = parsePublicKey(pem)
    if (this.#waiting >= WAITING_MAX)
      throw new RaftwayError('OVERLOADED', 'This node is issuing many certificates. Try again.')
    this.#waiting += 1
    // One at a time: after a rotation the whole fleet asks, and consensus must keep running.
    const chain = this.#signing
      .then(() => yieldToEventLoop())
      .then(() => this.#sign(sender, publicKey, untilMs ?? Infinity))
    this.#signing = chain.catch(() => {}).finally(() => (this.#waiting -= 1))
    const leftMs = (untilMs ?? Infinity) - this.#api.clock.now()
    const lifetimeMs = Math.min(this.#options.certificateLifetimeMs, leftMs)
    return { chain: await chain, renewAfterMs: Math.max(0, lifetimeMs) * RENEWAL_SHARE }
  }

  async #sign(sender: Sender, publicKey: KeyObject, untilMs: number): Promise<string> {
    this.#openRoots()
    const authority = await this.#authority?.opened
    const { clock, plane } = this.#api
    if (authority === undefined || plane.identity === null)
      throw new RaftwayError('NOT_FORMED', 'This node has not joined its cluster yet. Try again.')
    const { group, name, token } = sender
    const credential = this.identifyToken(token)
    // In the same turn as the revision is read, so that a later revocation covers this certificate.
    if (credential === undefined || !this.isValid(sender))
      throw new RaftwayError('FORBIDDEN', `The gateway ${name} or its token is revoked.`)
    const nowMs = clock.now()
    return authority.issue({
      uri: `spiffe://${this.#options.domain}/${group}`,
      group,
      gateway: name,
      credential,
      clusterId: plane.identity.clusterId,
      revision: plane.state.revision,
      publicKey,
      nowMs,
      validToMs: Math.min(nowMs + this.#options.certificateLifetimeMs, untilMs),
    })
  }

  #openRoots(): void {
    const { authenticator, barrier, clock, plane } = this.#api
    const roots = listRoots(plane.state.get('MeshAuthority', 'default'), clock.now())
    const ids = roots.map(({ id }) => id).join()
    if (ids === this.#authority?.ids || plane.state.access === null) return
    const seeds = roots.flatMap(({ id }) => authenticator.lastingKeyFor(`mesh root ${id}`) ?? [])
    if (seeds.length === 0) return
    const opened = openMeshAuthority(seeds)
    this.#authority = { ids, opened }
    opened
      .then((authority) => {
        if (this.#authority?.opened !== opened) return
        this.#roots = authority.roots
        return this.#readAccess('always')
      })
      .catch((error: unknown) => barrier.report(error))
  }

  #readAccess(notify: 'always' | 'if narrowed'): void {
    const { authenticator, plane } = this.#api
    const before = this.trust
    const revocations = [...plane.state.view('Revocation')].flatMap((each) =>
      each.kind === 'Revocation' ? each.spec : [],
    )
    this.#tokens = listTokens(plane.state)
    if (authenticator.isOpen) this.#tokens.set('', { credential: NO_TOKEN, groups: [ALL_GROUPS] })
    for (const { token } of revocations) if (token !== undefined) this.#tokens.delete(token)
    this.#revoked = new Set(
      revocations.flatMap(({ certificate, gateway }) => [
        ...(gateway === undefined ? [] : [`gateway/${gateway}`]),
        ...(certificate === undefined ? [] : [`certificate/${certificate}`]),
      ]),
    )
    if (this.#roots === null || plane.identity === null) return
    const grants = new Set(
      this.#tokens
        .values()
        .flatMap(({ credential, groups }) => groups.map((group) => `${credential}/${group}`)),
    )
    this.trust = {
      roots: this.#roots,
      clusterId: plane.identity.clusterId,
      revision: plane.state.revision,
      grants: [...grants],
      revoked: [...this.#revoked],
    }
    const isSame =
      before?.revoked.join() === this.trust.revoked.join() &&
      before.grants.every((grant) => grants.has(grant))
    if (notify === 'always' || !isSame) this.#listeners.emit()
  }
}

/** The tokens that gateways can use, by name. An expired one stays valid for the certificates that it has obtained. */
function listTokens(state: ApiContext['plane']['state']): Map<string, TokenGrant> {
  const tokens = new Map<string, TokenGrant>()
  const add = (name: string, secretHash: string, groups: readonly string[]): void =>
    void tokens.set(name, {
      credential: hash('sha256', `${name} ${secretHash}`).slice(0, 16),
      groups,
    })
  if (state.access !== null) add(BOOTSTRAP_NAME, state.access.bootstrapHash, [ALL_GROUPS])
  for (const { kind, name, spec } of state.view('Token')) {
    if (kind !== 'Token') continue
    if (spec.role === 'admin') add(name, spec.hash, [ALL_GROUPS])
    if (spec.role === 'gateway') add(name, spec.hash, spec.groups ?? [DEFAULT_GROUP])
  }
  return tokens
}

function parsePublicKey(pem: string): KeyObject {
  try {
    const key = createPublicKey(pem)
    if (key.asymmetricKeyDetails?.namedCurve === 'prime256v1') return key
  } catch {
    // The message below covers this too.
  }
  throw new RaftwayError('INVALID_REQUEST', 'publicKey must be a P-256 public key, as PEM.')
}
