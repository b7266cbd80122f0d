import { checkApi, SESSION_COOKIE } from './routes.ts'

/** Size of a Publication as JSON, with its OpenAPI document. @limit Developer portal */
const PUBLICATION_BYTES_MAX = 10 * 1024 * 1024

/** The developer portal. Gateways serve its pages, and the leader keeps its accounts and sends its mail. */
export const portal = {
  name: 'portal',
  node: async () => (await import('./node/node.ts')).NODE,
  commands: { portal: async () => (await import('./commands.ts')).COMMANDS },
  historyEvents: ['portal-sign-up', 'portal-request', 'portal-approved', 'portal-rejected'],
  demo: async () => (await import('./demo.ts')).startDemo,
  kinds: {
    Publication: {
      plural: 'publications',
      summary: 'An entry in the catalog of developer portals: an API and its OpenAPI document.',
      bytesMax: PUBLICATION_BYTES_MAX,
      belongsToApi: true,
      schema: async () => (await import('./publication.ts')).publicationSchema,
    },
  },
  libraryFiles: [
    'swagger-ui-dist/swagger-ui-bundle.js',
    'swagger-ui-dist/swagger-ui.css',
    'swagger-ui-dist/swagger-ui-bundle.js.LICENSE.txt',
  ],
  plugins: {
    portal: {
      declared: () => import('./options.ts'),
      code: () => import('./gateway/plugin.ts'),
      service: () => import('./gateway/service.ts'),
      manifest: {
        cookies: { [SESSION_COOKIE]: { description: 'The session of a developer.' } },
        definition: {
          checkApi,
          needsUpstream: () => false,
          notInDefaults: 'a portal belongs to one API: set it there',
          createsConsumers: true,
          kinds: ['Plan', 'Publication'],
          secrets: ({ mail }: { mail?: { url: string; password?: { secret: string } } }) => [
            {
              path: 'mail.password',
              secret: mail?.password?.secret,
              sentTo: { path: 'mail.url', url: mail && secretUrlOf(mail.url) },
            },
          ],
        },
      },
    },
  },
} as const

/** Names a mail server as `hosts` of a Secret do. Its password is sent only over TLS, like one for https. */
export function secretUrlOf(url: string): string {
  const { protocol, hostname, port } = new URL(url)
  return `https://${hostname}:${port || (protocol === 'smtps:' ? 465 : 587)}`
}
