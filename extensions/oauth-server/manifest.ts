import { definePlugin, type ApiToCheck } from 'raftway/define'
import type { WorkerHost } from '#gateway/process/extensions.ts'
import type { OwnIssuer, OwnIssuers } from '#plugins/auth/tokens/own-tokens.ts'
import type { Specs } from '#shared/registry/kind-spec.ts'
import { defineExtension } from '#shared/registry/extension.ts'

/** Plugins that refuse a request without a caller. A client has none until it has a token. */
const NEED_CALLER = ['acl', 'quota', 'roles']

/** Issues access tokens. */
export const plugin = definePlugin({
  name: 'oauth-server',
  group: 'Authentication',
  summary:
    'Exchanges the name and an API key of a Consumer for a short-lived JWT (OAuth client credentials). `jwt` checks the tokens.',
  stage: 'content',
  codes: ['NOT_FOUND', 'TOO_MANY_ATTEMPTS'],
  errors: {
    OAUTH_INVALID_CLIENT: { status: 401, message: 'the client id or secret is missing or invalid' },
    OAUTH_INVALID_REQUEST: {
      status: 400,
      message:
        'send a POST request with a form or JSON that has grant_type, no repeated parameter, and the secret in one place',
    },
    OAUTH_INVALID_SCOPE: { status: 400, message: 'the client does not have this scope' },
    OAUTH_INVALID_TARGET: { status: 400, message: 'the server issues no tokens for this audience' },
    OAUTH_UNAUTHORIZED_CLIENT: { status: 400, message: 'the client may not request tokens here' },
    OAUTH_UNSUPPORTED_GRANT_TYPE: { status: 400, message: 'grant_type must be client_credentials' },
    OAUTH_KEYS_UNAVAILABLE: { status: 503, message: 'the signing keys are unavailable' },
  },
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    testCredentials: () => import('./test-credentials.ts'),
  },
  definition: {
    checkApi,
    issuerOf: (api) => listServerRoutes(api)[0]?.options.issuer,
    references: () => ({ consumers: 'without-secrets' }),
    needsUpstream: () => false,
    notInDefaults: 'an issuer belongs to one API: set it there',
    needsNodes:
      'has `oauth-server`, whose signing keys only a cluster can create: apply the API to nodes, or use an outside issuer with `jwt`',
    skipsDefaults: ({ name, role }) =>
      role === 'authenticator' || role === 'authentication' || NEED_CALLER.includes(name),
    explain: (options: { readonly issuer: string } | undefined) =>
      options === undefined ? null : `oauth-server responds for the issuer ${options.issuer}`,
  },
})

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In workers. */
    ownIssuers: OwnIssuers
  }
}

declare module '#shared/registry/registry.ts' {
  interface Plugins {
    'oauth-server': typeof plugin
  }
}

/** An authorization server for client credentials. The leader keeps its keys, and gateways issue and verify its tokens. */
export const oauthServer = defineExtension({
  name: 'oauth-server',
  needsPlugins: ['jwt'],
  plugins: [plugin],
  kinds: {
    SigningKeySet: {
      plural: 'signingkeysets',
      summary:
        'The private keys of the API with `oauth-server` that has the same name; written by the cluster.',
      writtenBy: 'the leader',
      secrets: [['privateKeys', '*']],
      groups: ({ groups }) => groups,
      schema: async () => (await import('./kinds.ts')).keySetSchema,
    },
    TokenIssuer: {
      plural: 'tokenissuers',
      summary:
        'The public keys of the API with `oauth-server` that has the same name, or none for an issuer that was removed; written by the cluster.',
      writtenBy: 'the leader',
      // A gateway that did not know the issuer would treat it as an outside one.
      groups: () => ['*'],
      columns: { ISSUER: ({ issuer }) => issuer, KEYS: ({ keys }) => String(keys.length) },
      schema: async () => (await import('./kinds.ts')).issuerSchema,
    },
  },
  commands: { 'cluster rotate': async () => (await import('./command.ts')).COMMANDS },
  node: () => import('./node.ts'),
  worker: () => ({ start: provideIssuers }),
  testDefinitions: async (definitions) =>
    (await import('./key-sets.ts')).createTestKeys(definitions),
})

/** Returns the plugin's options for each route that has it, with their path in the spec. */
export function listServerRoutes({ plugins, routes }: ApiToCheck) {
  return routes.flatMap((route, at) => {
    const own = route.plugins?.['oauth-server']
    // The schema has checked the options.
    const options = (own ?? plugins?.['oauth-server']) as
      | { readonly issuer: string }
      | false
      | undefined
    const place = own === undefined ? 'plugins.oauth-server' : `routes.${at}.plugins.oauth-server`
    return options ? [{ route, at, options, place }] : []
  })
}

/** Returns the route that `token` and `jwks` are below: the shortest one, except those for the metadata. */
export function findMainRoute(api: ApiToCheck) {
  return listServerRoutes(api)
    .filter(({ route }) => !route.path.includes('/.well-known'))
    .toSorted((a, b) => a.route.path.length - b.route.path.length)[0]
}

function checkApi(api: ApiToCheck, report: (path: string, message: string) => void): void {
  const [first, ...others] = listServerRoutes(api)
  if (first === undefined) return
  if (api.internal === true)
    report(first.place, 'must be in an API that clients can call: remove `internal`')
  for (const { options, place } of others)
    if (JSON.stringify(options) !== JSON.stringify(first.options))
      report(
        place,
        `differs from ${first.place}, but an API has only one issuer: use the same options, or a second API`,
      )
  const { route, at } = findMainRoute(api) ?? { at: first.at, route: null }
  if (
    route === null ||
    (route.match ?? 'prefix') !== 'prefix' ||
    !/^(\/[\w.~-]+)*\/?$/.test(route.path)
  )
    report(
      `routes.${at}`,
      'has `oauth-server`, which needs a route with `match: prefix` and a plain path such as /oauth/',
    )
}

/** It is here, so that a gateway without an issuer loads no other file of this extension. */
function provideIssuers({ config, services }: WorkerHost): void {
  const issuers = new Map<string, OwnIssuer>()
  const keySets = new Map<string, Specs['SigningKeySet']>()
  const service = {
    version: 0,
    isEmpty: true,
    find: (url: string) => issuers.values().find(({ issuer }) => issuer === url) ?? null,
    findSigningKey(url: string) {
      const [api, set] = keySets.entries().find(([, { issuer }]) => issuer === url) ?? []
      if (api === undefined || set === undefined) return null
      const kid = set.signingKey
      const place = { kind: 'SigningKeySet', name: api, path: `spec.privateKeys.${kid}` }
      return { api, kid, place, secret: set.privateKeys[kid] }
    },
  }
  config.watch(['TokenIssuer', 'SigningKeySet', 'Plan', 'Defaults'], ({ puts, deletes }) => {
    for (const { kind, name } of deletes) {
      if (kind === 'TokenIssuer') issuers.delete(name)
      if (kind === 'SigningKeySet') keySets.delete(name)
    }
    for (const { kind, name, spec } of puts) {
      if (kind === 'TokenIssuer') issuers.set(name, { ...spec, api: name })
      if (kind === 'SigningKeySet') keySets.set(name, spec)
    }
    if (!service.isEmpty || issuers.size > 0) service.version += 1
    service.isEmpty = issuers.size === 0
  })
  services.provide('ownIssuers', service)
}
