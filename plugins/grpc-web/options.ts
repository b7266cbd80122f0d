import { z } from 'zod'
import { declarePlugin } from '#shared/plugins/declare.ts'

export const declaration = declarePlugin({
  name: 'grpc-web',
  group: 'Transformation',
  summary:
    'Translates gRPC-Web calls from browsers to gRPC. Pages of other origins may call only if the route has `cors`.',
  example: {},
  codes: ['BAD_REQUEST', 'ORIGIN_DENIED', 'UPSTREAM_BAD_RESPONSE'],
  options: z.strictObject({}),
})
