import { formatDuration } from '#shared/text/duration.ts'
import { groupsField } from './groups.ts'
import type { Names } from './names.ts'
import { pluginIssue } from './plugin-issue.ts'
import type { Remarks } from './remarks.ts'
import { PLACE, type ImportedDefinition } from '../source.ts'

/** As in the plugin `oauth-server`. */
const LIFETIME_SECONDS = { min: 120, max: 86_400 }
const AUDIENCES = ['api']

/** The options of `jwt` until the issuers are known. They accept no token. */
export const WITHOUT_ISSUERS = { issuers: ['https://none.invalid'], audiences: AUDIENCES }

/** A token URL of the old gateway. */
export type TokenEndpoint = {
  readonly place: string
  /** `*`: every host. */
  readonly host: string
  /** The path before `token`, with both slashes. */
  readonly base: string
  /** 0: tokens did not expire. */
  readonly lifetimeSeconds: number
  readonly requiresHttps: boolean
  readonly groups?: readonly string[]
}

/** Whether this build can issue tokens. */
export function hasTokenServer(): boolean {
  const options = { issuer: 'https://none.invalid', audiences: AUDIENCES }
  return pluginIssue('oauth-server', options) === null
}

/** Whether `oauth-server` can be below this path. */
export function isPlainPath(path: string): boolean {
  return /^(\/[\w.~-]+)*\/?$/.test(path)
}

/** The APIs with `oauth-server` that replace token URLs, one for each host and path. */
export class TokenServers {
  readonly #byIssuer = new Map<string, ImportedDefinition>()
  readonly #names: Names
  readonly #remarks: Remarks

  /** `names` are those of all APIs. */
  constructor(names: Names, remarks: Remarks) {
    this.#names = names
    this.#remarks = remarks
  }

  get definitions(): readonly ImportedDefinition[] {
    return [...this.#byIssuer.values()]
  }

  /** Returns the issuer of a token URL, and reports what changes for its clients. */
  add(endpoint: TokenEndpoint): string {
    const { place, host, base, groups = [] } = endpoint
    const known = host === '*' ? 'gateway.invalid' : host.replace(/^\*(.*)/, 'any$1.invalid')
    const issuer = `https://${known}${base.slice(0, -1)}`
    if (this.#byIssuer.has(issuer)) return issuer
    const changed = (text: string): void => this.#remarks.changed(place, text)
    changed('issued tokens do not carry over: clients get 401 until they request a new one')
    if (known !== host)
      changed(
        `the public host is unknown: tokens work, but replace ${known} in \`issuer\` and \`issuers\` before clients read the metadata`,
      )
    const { min, max } = LIFETIME_SECONDS
    const lifetimeSeconds = Math.min(max, Math.max(min, Math.ceil(endpoint.lifetimeSeconds) || max))
    if (lifetimeSeconds !== endpoint.lifetimeSeconds)
      changed(`tokens expire after ${lifetimeSeconds} seconds`)
    const spec = {
      ...(groups.length > 0 && groupsField(groups)),
      ...(host !== '*' && { hosts: [host] }),
      // The exact routes win over the expressions of the API that surrounds them.
      routes: [
        { path: base },
        ...['token', 'token/'].map((name) => ({ path: base + name, match: 'exact' })),
      ],
      plugins: {
        ...(endpoint.requiresHttps && { 'require-https': {} }),
        'oauth-server': {
          issuer,
          audiences: AUDIENCES,
          lifetime: formatDuration(lifetimeSeconds * 1_000),
        },
      },
    }
    const name = this.#names.allocate(base, 'oauth')
    this.#byIssuer.set(issuer, { kind: 'Api', name, spec, [PLACE]: place || undefined })
    return issuer
  }
}

/** The remark for a client whose id is not the name of its Consumer. */
export function describeNewClientId(clientId: string, consumer: string): string {
  return `the client id ${clientId} cannot be the name of its Consumer: the client must send ${consumer}, with the same secret`
}
