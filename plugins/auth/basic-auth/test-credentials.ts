import { argon2Sync } from 'node:crypto'
import type { TestCredentials } from 'raftway/testing'
import type { BasicAuthOptions } from './options.ts'

/** The cheapest parameters of argon2id: the password is random, and the hash is never stored. */
const COST = { memory: 8, passes: 1, parallelism: 1, tagLength: 32, nonce: Buffer.alloc(16) }

/** Sends a password of the Consumer. The users of `htpasswd` are not Consumers. */
export const testCredentials: TestCredentials<BasicAuthOptions> = {
  authenticate({ caller: { consumer, claims }, headers, addCredentials }, { htpasswd }) {
    if (consumer === null || claims !== null || htpasswd !== undefined) return false
    const username = `test-${consumer.name}`
    const password = consumer.secret
    const parts = [COST.nonce, argon2Sync('argon2id', { ...COST, message: password })]
    const encoded = parts.map((part) => part.toString('base64').replaceAll('=', '')).join('$')
    addCredentials({ basic: [{ username, hash: `$argon2id$v=19$m=8,t=1,p=1$${encoded}` }] })
    headers['authorization'] = `Basic ${btoa(`${username}:${password}`)}`
    return true
  },
}
