import type { Recipe } from '../install/recipe.ts'
import type { Processes } from './processes.ts'

/** The input of one start. */
export type Launch = {
  /** The folder that the server's recipe has filled. */
  readonly home: string
  /** Holds the server's data and configuration. It may contain those of an earlier start. */
  readonly dir: string
  readonly port: number
  /** The value of `--target`. */
  readonly target: URL | null
  /** The value of `--members`. */
  readonly members: number
  readonly processes: Processes
  /** Returns another free port. */
  readonly freePort: () => Promise<number>
}

/** What clients need to know about a running server. README.md lists the fields. */
export type Details = { readonly url: string; readonly [field: string]: unknown }

/** A real server that can run on loopback. */
export type Server = Recipe & {
  readonly license: string
  readonly about: string
  /** Resolves when the server accepts requests. */
  start(launch: Launch): Promise<Details>
}

/** The server cannot run on this machine. The command exits with code 3. */
export class Unavailable extends Error {}

/** The command line is wrong. The command exits with code 2. */
export class UsageError extends Error {}

/** Returns the target of a cache. Throws UsageError if there is none. */
export function targetOf({ target }: Launch): URL {
  if (target === null) throw new UsageError('a cache requires --target URL')
  return target
}

/** Creates `certificate.pem` and `key.pem` in the server's folder, self-signed for loopback and for `moreNames`. */
export async function createCertificate(
  { dir, processes }: Launch,
  ...moreNames: readonly string[]
): Promise<void> {
  const names = ['DNS:localhost', 'IP:127.0.0.1', ...moreNames].join(',')
  await processes.run(
    'openssl',
    [
      ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'],
      ['-days', 365, '-subj', '/CN=localhost', '-addext', `subjectAltName=${names}`],
      ['-keyout', `${dir}/key.pem`, '-out', `${dir}/certificate.pem`],
    ].flat(),
  )
}
