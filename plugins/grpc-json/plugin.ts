import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'grpc-json',
  group: 'Transformation',
  summary: 'Translates REST requests with JSON to gRPC calls, by their `google.api.http` rules.',
  codes: [
    'BODY_TOO_LARGE',
    'INTERNAL',
    'METHOD_NOT_ALLOWED',
    'NOT_FOUND',
    'REQUEST_INVALID',
    'RESPONSE_TOO_LARGE',
    'UNSUPPORTED_MEDIA_TYPE',
    'UPSTREAM_BAD_RESPONSE',
  ],
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: { formats: { descriptors: 'base64' }, impact: { protects: false } },
})
