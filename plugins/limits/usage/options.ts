import { z } from 'zod'

/** The gateway responds with the client's limits and quotas. The target gets no request. */
export const schema = z.strictObject({})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {}
