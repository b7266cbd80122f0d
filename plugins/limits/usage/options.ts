import { z } from 'zod'
import { declarePlugin } from '#shared/plugins/declare.ts'

/** The gateway responds with the client's limits and quotas. The target gets no request. */
const usageOptionsSchema = z.strictObject({})

export const declaration = declarePlugin({
  name: 'usage',
  group: 'Limits',
  summary: 'Responds with the limits and quotas of the client, and what is left of them.',
  example: {},
  options: usageOptionsSchema,
})
