import { defineExtension } from '#shared/registry/extension.ts'

/** The authority of a Certificate with `acme` that names none. */
export const ACME_DIRECTORY_DEFAULT = 'https://acme-v02.api.letsencrypt.org/directory'

/** Orders and renews the Certificates that have `acme` (RFC 8555), on the leader. Gateways answer the challenges. */
export const acme = defineExtension({
  name: 'acme',
  certificateIssuers: {
    acme: {
      schema: async () => (await import('./options.ts')).acmeSchema,
      validator: async () => ({ validate: (await import('./options.ts')).acmeIssues }),
      urls: ({ directory, dns }) => [
        { path: 'directory', url: directory },
        { path: 'dns.url', url: dns?.url },
      ],
      secrets: ({ directory = ACME_DIRECTORY_DEFAULT, dns, externalAccount }) => [
        ...secretUse(dns?.authorization, 'dns.authorization', {
          url: dns?.url ?? '',
          path: 'dns.url',
        }),
        ...secretUse(externalAccount?.key, 'externalAccount.key', {
          url: directory,
          path: 'directory',
        }),
      ],
      statusSecrets: [['challenges', '*', 'key']],
    },
  },
  commands: { 'cluster rotate': async () => (await import('./command.ts')).COMMANDS },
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
  worker: () => import('./worker.ts'),
})

function secretUse(
  reference: { readonly secret: string } | undefined,
  path: string,
  sentTo: { readonly url: string; readonly path: string },
) {
  return reference === undefined
    ? []
    : [{ secret: reference.secret, path, sentTo, isForNodes: true as const }]
}
