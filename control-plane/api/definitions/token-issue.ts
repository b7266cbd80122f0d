import { randomBytes } from 'node:crypto'
import { CLUSTER } from '#shared/api/cluster.ts'
import { computeFingerprint } from '#shared/callers/certificate.ts'
import {
  formatToken,
  hashOfSecret,
  TOKEN_SECRET_BYTES,
  type TokenLetter,
} from '#shared/callers/token-text.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { parseRevocationSpec } from '../../access/verify-token.ts'
import type { ApiContext } from '../context.ts'
import { writeCall } from '../write.ts'

/**
 * `POST /v1/tokens/{name}/issue`: creates a token and returns it, once. For clients that cannot hash, such as browsers
 * on pages without TLS; `raftway token create` sends only the hash.
 */
export const TOKEN_CALL = writeCall(
  CLUSTER.issueToken,
  ({ api, params: { name }, query }, { spec: asked }) => {
    const secret = randomBytes(TOKEN_SECRET_BYTES).toString('base64url')
    const hash = hashOfSecret(secret)
    const spec = { ...asked, hash, lastFour: secret.slice(-4) }
    const parsed = parseDefinition({ kind: 'Token', name, spec })
    if (!parsed.ok) {
      const detail = `Token ${name} would not be valid; nothing was changed.`
      throw new RaftwayError('INVALID_DEFINITION', detail, { issues: parsed.issues })
    }
    const { value } = parsed
    return {
      action: {
        type: 'edit',
        kind: 'Token',
        name,
        asked: { call: 'token-issue', spec: asked },
        change(current) {
          if (current !== undefined || wasRevoked(api, name)) throw nameInUse(name)
          return value
        },
      },
      message: 'new token',
      hiddenPath: 'operations.0',
      buildResponse({ revision }) {
        const about = { kind: 'Token', name, revision } as const
        if (query.dryRun) return { status: 201, revision, body: about }
        const stored = api.plane.state.get('Token', name)
        if (stored?.kind !== 'Token' || stored.spec.hash !== hash) {
          const detail = `An earlier attempt of this request has created ${name}. The token was shown only once.`
          throw new RaftwayError('SECRET_SHOWN_ONCE', detail, { extra: { revision } })
        }
        const token = formatIssuedToken(api, { name, secret, role: stored.spec.role })
        return { status: 201, revision, body: { ...about, token } }
      },
    }
  },
)

/** Revocations outlive their token. A new token of the same name would be refused without a visible reason. */
function wasRevoked({ plane }: ApiContext, name: string): boolean {
  return [...plane.state.view('Revocation')].some(
    (each) => parseRevocationSpec(each)?.token === name,
  )
}

function nameInUse(name: string): RaftwayError {
  const detail = `A token named ${name} already exists, or was revoked. Choose another name.`
  return new RaftwayError('REVISION_CONFLICT', detail)
}

/** With TLS, a gateway exchanges the token for its own certificate. Without TLS, it sends the token with every call. */
function formatIssuedToken(
  { certificateService }: ApiContext,
  made: { readonly name: string; readonly secret: string; readonly role: string },
): string {
  const { name, secret, role } = made
  const authority = certificateService?.authority ?? null
  const fingerprint = authority === null ? '' : computeFingerprint(authority.raw)
  const mayEnrol = role === 'node' || (role === 'gateway' && fingerprint !== '')
  const letter: TokenLetter = mayEnrol ? 'j' : 't'
  return formatToken({ letter, name, secret, fingerprint })
}
