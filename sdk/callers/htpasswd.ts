/**
 * The password hashes that gateways verify. The costs are bounded, because anyone can make a gateway compute them: bcrypt up to 14, and
 * SHA-crypt below a million rounds.
 */
const FORMATS = [
  /^\$(?:apr1|1)\$[^$]{0,8}\$[./\w]{22}$/,
  /^\$2[aby]\$(?:0[4-9]|1[0-4])\$[./A-Za-z0-9]{53}$/,
  /^\$[56]\$(?:rounds=[1-9]\d{3,5}\$)?(?!rounds=)[^$]{0,16}\$[./\w]{43,86}$/,
  /^\{S?SHA\}[A-Za-z0-9+/]{27,200}={0,2}$/,
  /^\{PLAIN\}./,
]

/** The users of an htpasswd file. */
export type Htpasswd = {
  /** By user name. */
  readonly hashes: ReadonlyMap<string, string>
  /** Users whose hash has an unsupported format or cost. They cannot log in. */
  readonly unsupported: readonly string[]
}

/** Parses lines of `USER:HASH` or `USER:HASH:COMMENT`. As in nginx, only the first line of a user counts. */
export function parseHtpasswd(text: string): Htpasswd {
  const hashes = new Map<string, string>()
  const unsupported = new Set<string>()
  for (const line of text.split(/\r?\n/)) {
    const [user = '', hash] = line.split(':')
    if (hash === undefined || user.startsWith('#') || hashes.has(user) || unsupported.has(user))
      continue
    if (FORMATS.some((format) => format.test(hash))) hashes.set(user, hash)
    else unsupported.add(user)
  }
  return { hashes, unsupported: [...unsupported] }
}
