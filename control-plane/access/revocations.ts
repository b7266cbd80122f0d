import type {
  CertificateIdentity,
  CertificateRole,
  TokenMark,
} from '#shared/callers/certificate.ts'
import type { DefinitionChange } from '#shared/definitions/changes.ts'
import type { RevocationSpec } from '#shared/definitions/consumers/access.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import { isNamed } from '#shared/callers/token-uses.ts'
import { Listeners } from '#shared/base/listeners.ts'

type AnyChange = DefinitionChange<{ readonly kind: Kind }>

/** The cluster state that revocations are read from. */
type Source = {
  readonly identity: { readonly clusterId: string } | null
  readonly state: {
    /** Null until this node has the first entries of its cluster. */
    readonly access: object | null
    readonly revision: number
    get(kind: Kind, name: string): Definition | undefined
    view(kind: Kind): Iterable<Definition>
    membershipOf(id: number): 'member' | 'removed' | 'stranger'
  }
  onApplied(listener: (change: { readonly changes: readonly AnyChange[] }) => void): () => void
  onReset(listener: () => void): () => void
}

/**
 * Revoked certificates, holders and tokens, according to this node's copy of the state. A Revocation takes effect when it is applied,
 * and ends when it is deleted. A certificate also becomes invalid when the token that enrolled its holder is revoked, deleted or
 * replaced. An expired token does not invalidate certificates.
 */
export class RevocationList {
  readonly #source: Source
  readonly #listeners = new Listeners()
  readonly onChange = this.#listeners.add
  readonly #stops: (() => void)[]
  /**
   * Reasons by subject: `certificate/SERIAL`, `certificate/FINGERPRINT`, `node/NAME`, `gateway/NAME` and `token/NAME`.
   * Null when the cache is stale.
   */
  #reasons: ReadonlyMap<string, string> | null = null

  constructor(source: Source) {
    this.#source = source
    this.#stops = [
      source.onApplied(({ changes }) => {
        if (changes.some(isRevocation)) this.#changed()
      }),
      source.onReset(() => this.#changed()),
    ]
  }

  /**
   * Why this certificate is revoked, by its serial number, its fingerprint, its holder or its token. Null if it is
   * valid.
   */
  reasonFor(certificate: CertificateIdentity): string | null {
    const { role, name, serial, fingerprint } = certificate
    const reasons = this.#read()
    return (
      reasons.get(`certificate/${serial}`) ??
      reasons.get(`certificate/${fingerprint}`) ??
      reasons.get(`${role}/${name}`) ??
      this.#endOfToken(certificate)
    )
  }

  /** Why no certificate may be issued for this name. Null if one may. */
  reasonForHolder(role: CertificateRole, name: string): string | null {
    return this.#read().get(`${role}/${name}`) ?? null
  }

  close(): void {
    for (const stop of this.#stops) stop()
    this.#listeners.clear()
  }

  /** Why the token that enrolled the holder invalidates this certificate. Null if it does not. */
  #endOfToken({ name, nodeId, token }: CertificateIdentity): string | null {
    if (token === null) return null
    const reason = this.#read().get(`token/${token.name}`) ?? this.#describeChange(token, name)
    if (reason === null || nodeId === null) return reason
    // Members do not depend on their token: `raftway cluster remove` removes them.
    return this.#source.state.membershipOf(nodeId) === 'member' ? null : reason
  }

  /** How the Token changed since the certificate of `holder` was issued. Null if it still covers the holder. */
  #describeChange(token: TokenMark, holder: string): string | null {
    const { state, identity } = this.#source
    // A lagging node cannot check the token yet. Revisions of another cluster cannot show whether it lags.
    const isBehind = token.clusterId === identity?.clusterId && state.revision < token.revision
    if (isBehind || state.access === null) return null
    const current = state.get('Token', token.name)
    if (current?.kind !== 'Token') return `its token ${token.name} was deleted`
    if (current.spec.hash !== token.hash) return `its token ${token.name} was replaced`
    return isNamed(current.spec, holder)
      ? null
      : `its token ${token.name} is now restricted to other names`
  }

  #changed(): void {
    this.#reasons = null
    this.#listeners.emit()
  }

  #read(): ReadonlyMap<string, string> {
    this.#reasons ??= new Map(
      [...this.#source.state.view('Revocation')].flatMap((definition) => {
        if (definition.kind !== 'Revocation') return []
        const { spec, name } = definition
        const reason = spec.reason ?? `by Revocation ${name}`
        if (spec.token === undefined)
          return listSubjects(spec).map((each) => [each, reason] as const)
        const ended = `its token ${spec.token} was revoked: ${reason}`
        return [[`token/${spec.token}`, ended] as const]
      }),
    )
    return this.#reasons
  }
}

/** The certificate, node or gateway that a Revocation refers to. */
function listSubjects({ certificate, node, gateway }: RevocationSpec): string[] {
  if (certificate !== undefined) return [`certificate/${certificate}`]
  if (node !== undefined) return [`node/${node}`]
  return gateway === undefined ? [] : [`gateway/${gateway}`]
}

function isRevocation(change: AnyChange): boolean {
  return (change.op === 'put' ? change.definition.kind : change.kind) === 'Revocation'
}
