import { definePlugin, secretsIn } from 'raftway/define'
import { mergeHeaders } from './merge.ts'

export default definePlugin({
  name: 'headers',
  group: 'Transformation',
  summary: 'Sets, adds and removes headers of requests and responses.',
  codes: ['PLUGIN_UNUSABLE'],
  refuses: false,
  stage: 'processing',
  appliesWithoutRoute: true,
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    merge: mergeHeaders,
    identityHeaders: ({ request: { set, add, default: usual, replace } = {} }) => ({
      set: [set, add, usual].flatMap(namesWithIdentity),
      // The plugin must see whether the client has sent these.
      verified: namesWithIdentity(replace),
    }),
    references: ({ request = {} }) => ({
      secrets: Object.entries(request).flatMap(([edit, templates]) =>
        Object.entries(templates ?? {}).flatMap(([name, text]) =>
          secretsIn(text).map((secret) => ({
            path: `request.${edit}.${name}`,
            secret,
            sentTo: 'targets' as const,
          })),
        ),
      ),
    }),
  },
})

function namesWithIdentity(templates: Readonly<Record<string, string>> = {}): readonly string[] {
  return Object.entries(templates).flatMap(([name, text]) =>
    /\{\{\s*(?:consumer|claims)\b/.test(text) ? [name] : [],
  )
}
