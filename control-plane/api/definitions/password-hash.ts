import { argon2, randomBytes } from 'node:crypto'
import { ARGON2_SALT_BYTES, argon2Call } from '../../../shared/callers/argon2-hash.ts'
import { RaftwayError } from '../../../shared/errors.ts'

/** Calls that wait for a password hash. Further calls are refused. */
const PASSWORDS_WAITING_MAX = 64

let last: Promise<unknown> = Promise.resolve()
let waiting = 0

/**
 * Hashes a password with argon2id, as a PHC string. Runs outside of the event loop, one password at a time: disk writes
 * use the same threads, and hashing must not cost a node its leadership. Rejects with OVERLOADED if too many wait.
 */
export async function hashPassword(password: string): Promise<string> {
  if (waiting >= PASSWORDS_WAITING_MAX) {
    const detail = `More than ${PASSWORDS_WAITING_MAX} passwords are waiting to be hashed (PASSWORDS_WAITING_MAX).`
    throw new RaftwayError('OVERLOADED', detail)
  }
  waiting++
  const turn = last.then(() => derive(password))
  // The next password does not depend on this result.
  last = turn.catch(() => {})
  try {
    return await turn
  } finally {
    waiting--
  }
}

function derive(password: string): Promise<string> {
  const { parameters, write } = argon2Call(password, randomBytes(ARGON2_SALT_BYTES))
  return new Promise((resolve, reject) => {
    argon2('argon2id', parameters, (error, hash) => {
      if (error !== null) reject(error)
      else resolve(write(hash))
    })
  })
}
