import { declarePlugin, z } from 'raftway/plugin'

export const declaration = declarePlugin({
  name: 'every-phase',
  summary: 'Changes a request and its response in every phase.',
  example: { request: 'streamed', response: 'whole' },
  options: z.strictObject({
    request: z.enum(['streamed', 'whole', 'refused']),
    response: z.enum(['streamed', 'whole', 'refused']),
    throws: z
      .enum([
        'request',
        'requestHead',
        'requestBody',
        'respond',
        'responseHead',
        'responseBody',
        'done',
        'timer',
        'promise',
        'null',
      ])
      .optional(),
  }),
})
