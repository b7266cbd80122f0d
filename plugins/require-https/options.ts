import { z } from 'zod'
import { momentSchema } from 'raftway/schemas'

/** Refuses requests without TLS, or redirects them to https. */
export const schema = z.strictObject({
  action: z
    .enum(['error', 'redirect'])
    .optional()
    .describe(
      'error (default): 400 HTTPS_REQUIRED, with the https URL. redirect: 301 for GET and HEAD, 308 for other methods.',
    ),
  from: momentSchema
    .optional()
    .describe(
      'Only callers without credentials, or with credentials created from then on, must use https. Omitted: everyone.',
    ),
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { action: 'redirect' }

export type RequireHttpsOptions = z.infer<typeof schema>
