import { defineExtension } from '#shared/extension.ts'

/** Orders and renews the Certificates that have `acme` (RFC 8555), on the leader. */
export const acme = defineExtension({
  name: 'acme',
  commands: { certificate: async () => (await import('./command.ts')).COMMANDS },
  kinds: {
    AcmeAccount: {
      plural: 'acmeaccounts',
      summary: 'The key of an account at a certificate authority; written by the cluster.',
      writtenBy: 'the leader',
      secrets: [['key']],
      schema: async () => (await import('./kinds.ts')).accountSchema,
    },
    AcmeOrder: {
      plural: 'acmeorders',
      summary:
        'The pending order and the issued certificates of a Certificate with `acme`; written by the cluster.',
      writtenBy: 'the leader',
      secrets: [
        ['order', 'key'],
        ['issued', '*', 'key'],
      ],
      schema: async () => (await import('./kinds.ts')).recordSchema,
    },
  },
  node: () => import('./node.ts'),
})
