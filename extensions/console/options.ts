import { isLoopbackHost } from '#shared/addresses/loopback-host.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { mustBe, type OptionTable, type SettingsOf } from '#shared/process/options.ts'

/** The OpenID provider for console logins, in addition to tokens. */
export type OpenIdOptions = {
  /** The URL of the provider, without /.well-known/openid-configuration. */
  readonly issuer: string
  readonly clientId: string
  /** Null: a public client. */
  readonly clientSecret: string | null
  /** The first matching rule determines the role. A null `claim` matches every user. */
  readonly roles: readonly {
    readonly claim: string | null
    readonly value: string
    readonly role: 'admin' | 'editor' | 'viewer'
  }[]
}

const SECTION = 'Single sign-on'
const ROLE_RULE = /^(?:\*|([^:=]+):(.+))=(admin|editor|viewer)$/

/** The options that the console adds to `raftway server start`. */
export const CONSOLE_OPTIONS = {
  clusterName: {
    type: 'text',
    parse: mustBe('1 to 63 characters', (name) => /^.{1,63}$/u.test(name)),
    description:
      'name of the cluster in the web console, such as production; use the same on all nodes',
  },
  openId: {
    issuer: {
      flag: 'openid-issuer',
      section: SECTION,
      type: 'text',
      parse: mustBe('a URL that begins with https://', isSafeIssuer),
      description:
        'URL of an OpenID provider for console logins; register URL/v1/openid of each node there',
    },
    clientId: {
      flag: 'openid-client-id',
      section: SECTION,
      type: 'text',
      description: 'the client id of this cluster at the provider',
    },
    clientSecret: {
      flag: 'openid-client-secret',
      section: SECTION,
      type: 'text',
      isSecret: true,
      description: '@FILE with the secret of that client; default: a public client',
    },
    roles: {
      flag: 'openid-roles',
      section: SECTION,
      type: 'list',
      max: 100,
      parse: mustBe('CLAIM:VALUE=ROLE, such as groups:ops=admin, or *=viewer', parseRoleRule),
      description:
        'who may do what: CLAIM:VALUE=ROLE, separated by commas, such as groups:ops=admin,*=viewer; the first match counts',
    },
  },
} as const satisfies OptionTable

declare module '#control-plane/options.ts' {
  interface NodeOptionTables {
    console: typeof CONSOLE_OPTIONS
  }
}

/** Returns the provider, or null if users log in with tokens only. Throws INVALID_REQUEST, with an issue, if an option is missing. */
export function readOpenIdOptions(
  given: SettingsOf<typeof CONSOLE_OPTIONS.openId>,
): OpenIdOptions | null {
  const { issuer, clientId, roles } = given
  if (issuer === null) return null
  if (clientId !== null && roles.length > 0) return { ...given, issuer, clientId }
  const message = 'needs --openid-client-id and --openid-roles'
  throw new RaftwayError('INVALID_REQUEST', `--openid-issuer ${message}`, {
    issues: [{ path: 'console.openId.issuer', message }],
  })
}

function isSafeIssuer(text: string): boolean {
  const url = URL.parse(text)
  return url !== null && (text.startsWith('https:') || isLoopbackHost(url.hostname))
}

function parseRoleRule(text: string): OpenIdOptions['roles'][number] | null {
  const [, claim = null, value = '', role] = ROLE_RULE.exec(text) ?? []
  return role === 'admin' || role === 'editor' || role === 'viewer' ? { claim, value, role } : null
}
