import { z } from 'zod'
import { momentSchema } from '#shared/definitions/common.ts'
import { declarePlugin } from '#shared/plugins/declare.ts'

/** Refuses requests without TLS, or redirects them to https. */
const requireHttpsSchema = z.strictObject({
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

export const declaration = declarePlugin({
  name: 'require-https',
  group: 'Access control',
  summary: 'Refuses requests without TLS, or redirects them to https.',
  example: { action: 'redirect' },
  codes: ['HTTPS_REQUIRED'],
  options: requireHttpsSchema,
})

export type RequireHttpsOptions = z.infer<typeof requireHttpsSchema>
