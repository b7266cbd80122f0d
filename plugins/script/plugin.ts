import { definePlugin } from 'raftway/define'
import { secretsInScript } from './names.ts'

export default definePlugin({
  name: 'script',
  group: 'Transformation',
  summary: 'Runs your JavaScript on requests and responses.',
  commands: { 'test script': async () => (await import('./command.ts')).SCRIPT_COMMANDS },
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    service: () => import('./service.ts'),
  },
  errors: {
    SCRIPT_FAILED: { status: 500, message: 'the plugin `script` of this route failed' },
    SCRIPT_BUSY: { status: 503, message: 'too many requests are waiting for the plugin `script`' },
  },
  definition: {
    restrictions: () => [],
    formats: { source: 'text' },
    references: ({ source, upstreams = [] }) => ({
      upstreams: upstreams.map((upstream, at) => ({ path: `upstreams.${at}`, upstream })),
      secrets: secretsInScript(source).map((secret) => ({ path: 'source', secret })),
    }),
  },
})
