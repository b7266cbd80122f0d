import { argon2Sync, randomBytes } from 'node:crypto'
import { ARGON2_SALT_BYTES, argon2Call } from '#shared/definitions/consumers/argon2-hash.ts'

/** Returns the hash of a password for `credentials.basic` of a Consumer. Each call uses a new salt. */
export function hashedPassword(password: string): string {
  const { parameters, write } = argon2Call(password, randomBytes(ARGON2_SALT_BYTES))
  return write(argon2Sync('argon2id', parameters))
}
