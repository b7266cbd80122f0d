import { declarePlugin, secretNameSchema, z } from 'raftway/plugin'

export const declaration = declarePlugin({
  name: 'token-exchange',
  summary: 'Swaps the token of the caller for one of the target, at a login server (RFC 8693).',
  example: {
    url: 'https://login.example.com/token',
    clientId: 'gateway',
    clientSecret: { secret: 'login' },
    audience: 'orders',
  },
  options: z.strictObject({
    url: z.url().describe('Where tokens are swapped.'),
    clientId: z.string().min(1),
    clientSecret: secretNameSchema,
    audience: z.string().min(1).describe('Who the new token is for.'),
  }),
})
