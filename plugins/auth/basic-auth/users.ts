import { parseArgon2Hash } from 'raftway/callers'
import type { Identity } from 'raftway/plugin'
import type { PluginServices } from 'raftway/plugin'
import { Passwords } from './passwords.ts'

/** A user with the stored hash of their password. */
export type Login = { readonly hash: string; readonly identity: Identity }

/** Where `basic-auth` finds its users. */
export type Users = {
  readonly find: (username: string) => Login | null
  /** Whether a password matches a hash. Without a hash, it takes as long, and the result is meaningless. Null: too many are waiting. */
  readonly compare: (hash: string | null, password: string) => Promise<boolean> | null
  /** The reason for an unknown user name. */
  readonly unknown: string
}

/** One for each worker thread. */
const passwords = new Passwords()

/** The `basic` credentials of Consumers. */
export function consumerUsers(consumers: PluginServices['consumers']): Users {
  return {
    find: (username) => consumers.byUsername(username),
    unknown: 'no Consumer has this user name',
    compare(hash, password) {
      const parsed = hash === null ? null : parseArgon2Hash(hash)
      return parsed === null
        ? passwords.compareWithNone(password)
        : passwords.compare(parsed, password)
    },
  }
}
