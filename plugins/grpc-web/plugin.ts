import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'grpc-web',
  group: 'Transformation',
  summary:
    'Translates gRPC-Web calls from browsers to gRPC. Pages of other origins may call only if the route has `cors`.',
  codes: ['BAD_REQUEST', 'ORIGIN_DENIED', 'UPSTREAM_BAD_RESPONSE'],
  refuses: false,
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
})
