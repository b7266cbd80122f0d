// The proof of work before a code is sent. Any gateway can verify the challenge of any other.
import { createChallenge, verifySolution } from 'altcha-lib'
import { deriveKey } from 'altcha-lib/algorithms/pbkdf2'
import { createHmac, randomInt } from 'node:crypto'
import { reply, type Reply } from 'raftway/plugin'
import { PROOF_SECONDS } from '../settings.ts'
import { admits, TOO_MANY } from './leader.ts'
import { NO_STORE, SAFETY_HEADERS, type Handler, type Visit } from './page.ts'

/** Iterations of PBKDF2 for one try. The gateway pays for one try per challenge, and for two HMACs per verification. */
const COST = 2_000
/** A client needs half as many tries on average. */
const TRIES_MAX = 3_000

/** Responds with a new challenge, as JSON. */
export const sendChallenge: Handler = async (visit) => {
  if (!admits(visit)) return uncached(TOO_MANY.status, { message: TOO_MANY.message })
  const challenge = await createChallenge({
    ...deriveSecrets(visit),
    algorithm: 'PBKDF2/SHA-256',
    cost: COST,
    counter: randomInt(TRIES_MAX),
    deriveKey,
    expiresAt: Math.floor(visit.services.epochMs() / 1_000) + PROOF_SECONDS,
  })
  return uncached(200, challenge)
}

/** A proof works once, so visitors must not share a challenge from a cache. */
function uncached(status: number, body: object): Reply {
  const headers = { 'Content-Type': 'application/json', ...NO_STORE, ...SAFETY_HEADERS }
  return { ...reply({ status, headers, body: JSON.stringify(body) }), isLogin: true }
}

/** Verifies `{challenge, solution}` as JSON, and returns the nonce that identifies it. Null: it is invalid or has expired. */
export async function verifyProof(visit: Visit, text: string): Promise<string | null> {
  try {
    const { challenge, solution } = JSON.parse(text)
    const { verified } = await verifySolution({
      ...deriveSecrets(visit),
      challenge,
      solution,
      deriveKey,
    })
    return verified ? String(challenge.parameters.nonce) : null
  } catch {
    return null
  }
}

/** Derived for each use, because a gateway learns the key of the cluster after its start. */
function deriveSecrets({ api, services }: Visit) {
  const derive = (use: string): string =>
    createHmac('sha256', new Uint8Array(services.affinityKey))
      .update(`portal ${api} ${use}`)
      .digest('base64url')
  return { hmacSignatureSecret: derive('challenge'), hmacKeySignatureSecret: derive('solution') }
}
