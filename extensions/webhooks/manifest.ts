import { defineExtension } from '#shared/registry/extension.ts'
import type { WebhookSpec } from './spec.ts'

declare module '#shared/registry/kind-spec.ts' {
  interface Specs {
    Webhook: WebhookSpec
  }
}

/** Posts events to URLs. Each gateway sends its own, and the leader sends those of quotas, the fleet and the config. */
export const webhooks = defineExtension({
  name: 'webhooks',
  node: () => import('./node/node.ts'),
  supervisor: () => import('./gateway/webhooks.ts'),
  kinds: {
    Webhook: {
      plural: 'webhooks',
      summary:
        'A URL that is notified of events: rejected callers, failing targets and nodes, changes.',
      schema: async () => (await import('./spec.ts')).webhookSpecSchema,
      targets: ({ url }: WebhookSpec) => [{ url, path: 'spec.url' }],
      referencesSecrets: 'any',
      subscription: ({ apis, events }: WebhookSpec) => ({
        type: 'events',
        path: 'spec',
        apis,
        events,
      }),
      columns: {
        EVENTS: ({ events }: WebhookSpec, abbreviate) => abbreviate(events),
        APIS: ({ apis }: WebhookSpec, abbreviate) => abbreviate(apis ?? ['all']),
        URL: ({ url }: WebhookSpec) => url,
      },
      example: {
        name: 'on-call',
        spec: { url: 'https://hooks.example.com/raftway', events: ['target-down'] },
      },
    },
  },
})
