import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'oauth-resource',
  group: 'Authentication',
  summary:
    'Tells clients without a token where to log in (RFC 9728), as MCP clients require. `jwt` or `oauth2-introspection` checks the tokens. ' +
    'One API of the host needs a route for /.well-known/oauth-protected-resource.',
  codes: ['NOT_FOUND'],
  refuses: false,
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
})
