import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'validate',
  group: 'Access control',
  summary: 'Rejects requests that do not conform to an OpenAPI document or a JSON Schema.',
  codes: ['BODY_TOO_LARGE', 'REQUEST_INVALID', 'UNSUPPORTED_MEDIA_TYPE'],
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    restrictions: () => ['openapi', 'body', 'query', 'headers'],
    formats: { openapi: 'json', body: 'json-schema', query: 'json-schema', headers: 'json-schema' },
  },
})
