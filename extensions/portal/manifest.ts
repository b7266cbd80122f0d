import { definePlugin } from 'raftway/define'
import { defineExtension } from '#shared/registry/extension.ts'

type WithPlugins = { readonly plugins?: Readonly<Record<string, unknown>> | undefined }
type Api = WithPlugins & {
  readonly routes: readonly (WithPlugins & {
    readonly path: string
    readonly match?: string | undefined
  })[]
}

/** The name of the cookie of a developer's session. */
export const SESSION_COOKIE = 'raftway-portal'
/** Matches the path of the route for the login with OpenID. */
export const OPENID_PATH = /\/openid\/?$/
/** Size of a Publication as JSON, with its OpenAPI document. @limit Developer portal */
const PUBLICATION_BYTES_MAX = 10 * 1024 * 1024

const EVENTS = ['portal-sign-up', 'portal-request', 'portal-approved', 'portal-rejected'] as const

/** Serves the pages of a portal. */
export const plugin = definePlugin({
  name: 'portal',
  group: 'API lifecycle',
  summary: 'Serves a developer portal, where people find APIs, sign up and manage their keys.',
  stage: 'content',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./gateway/setup.ts'),
    service: () => import('./gateway/service.ts'),
  },
  cookies: { [SESSION_COOKIE]: { description: 'The session of a developer.' } },
  definition: {
    restrictions: () => [
      'catalog',
      'plans.*.access=approval',
      'plans.*.access=hidden',
      'keys.lifetime',
    ],
    checkApi,
    needsUpstream: () => false,
    notInDefaults: 'a portal belongs to one API: set it there',
    createsConsumers: { isEnabled: () => true },
    references: (options) => ({
      urls: [{ path: 'mail.url', url: options.mail?.url }],
      plans: options.plans?.map((plan) => (typeof plan === 'string' ? plan : plan.name)) ?? [],
      secrets: [
        {
          path: 'mail.password',
          secret: options.mail?.password?.secret,
          isForNodes: true,
          sentTo: { path: 'mail.url', url: options.mail?.url && formatSecretUrl(options.mail.url) },
        },
      ],
    }),
    kinds: ['Plan', 'Publication'],
  },
})

declare module '#shared/registry/registry.ts' {
  interface Plugins {
    portal: typeof plugin
  }
}

declare module '#shared/definitions/events.ts' {
  interface RevisionEvents extends Record<(typeof EVENTS)[number], true> {}
}

/** The developer portal. Gateways serve its pages, and the leader keeps its accounts and sends its mail. */
export const portal = defineExtension({
  name: 'portal',
  needs: ['analytics', 'oidc'],
  needsPlugins: ['authentication'],
  node: () => import('./node/node.ts'),
  commands: { consumer: async () => (await import('./commands.ts')).COMMANDS },
  events: EVENTS,
  cli: () => ({
    start: ({ services }) =>
      services.provide('demo', {
        name: 'portal',
        start: async (context) => (await import('./demo.ts')).startDemo(context),
      }),
  }),
  kinds: {
    Publication: {
      plural: 'publications',
      summary: 'An entry in the catalog of developer portals: an API and its OpenAPI document.',
      bytesMax: PUBLICATION_BYTES_MAX,
      belongsToApi: true,
      formats: { openapi: 'json' },
      schema: async () => (await import('./publication.ts')).publicationSchema,
    },
  },
  plugins: [plugin],
})

/** Names a mail server as `hosts` of a Secret do. Its password is sent only over TLS, like one for https. */
export function formatSecretUrl(url: string): string {
  const { protocol, hostname, port } = new URL(url)
  return `https://${hostname}:${port || (protocol === 'smtps:' ? 465 : 587)}`
}

/** Reports what would give an API two portals, or a portal links that lead nowhere. */
function checkApi(api: Api, report: (path: string, message: string) => void): void {
  const inherited = api.plugins?.['portal']
  let first = inherited ? { place: 'plugins.portal', options: inherited } : null
  let hasOpenIdRoute = false
  for (const [at, { path, match = 'prefix', plugins }] of api.routes.entries()) {
    const options = plugins?.['portal'] ?? inherited
    if (!options) continue
    const place = `routes.${at}.plugins.portal`
    first ??= { place, options }
    if (JSON.stringify(options) !== JSON.stringify(first.options))
      report(
        place,
        `differs from ${first.place}, but an API has only one portal: set the options once, in \`plugins\` of the API, or use a second API`,
      )
    if (match !== 'prefix' || !/^(\/[\w.~-]+)*\/?$/.test(path))
      report(
        `routes.${at}`,
        'serves a portal, so it needs `match: prefix` and a plain path such as /developers. For another route, write `portal: false` in its plugins',
      )
    if (!OPENID_PATH.test(path)) continue
    hasOpenIdRoute = true
    const oidc = plugins?.['oidc'] ?? api.plugins?.['oidc']
    if ('openid' in Object(options) && oidc && Reflect.get(Object(oidc), 'keepIdToken') !== true)
      report(
        `routes.${at}`,
        'logs developers in by their ID token: add `keepIdToken: true` to its `oidc`',
      )
  }
  if (first !== null && 'openid' in Object(first.options) && !hasOpenIdRoute)
    report(
      `${first.place}.openid`,
      'needs a route for the path of the portal followed by /openid, with the plugins `portal` and `oidc`',
    )
}
