import { z } from 'zod'

/** The options of the plugin. */
export const schema = z.strictObject({})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {}
