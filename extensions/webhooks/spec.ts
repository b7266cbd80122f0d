import { z } from 'zod'
import { DESCRIPTION_CHARS_MAX, URL_CHARS_MAX } from '#shared/base/bounds.ts'
import { eventNames } from '#shared/definitions/events.ts'
import { secretNameSchema, nameSchema } from '#shared/schemas/common.ts'

/** APIs that one Webhook can select. @limit Definitions */
const WEBHOOK_APIS_MAX = 1_000

/** The spec of a Webhook: it receives events of gateways, quotas and the fleet. */
export const webhookSpecSchema = z.strictObject({
  url: z
    .url({ protocol: /^https?$/, error: 'must be an http or https URL' })
    .max(URL_CHARS_MAX)
    .describe('Where events are posted: by each gateway, at most once per second, and by nodes.'),
  authorization: secretNameSchema
    .optional()
    .describe('A Secret with the whole Authorization header, such as `Bearer …`. Omitted: none.'),
  events: z
    .array(z.enum(eventNames()))
    .min(1)
    .max(eventNames().length)
    .describe(
      'Events to report. target-…, breaker-…, certificate-expires and counters-full come from gateways; ' +
        'auth-failed, key-expired, access-denied and over-… from requests; the others from the cluster.',
    ),
  apis: z
    .array(nameSchema)
    .min(1)
    .max(WEBHOOK_APIS_MAX)
    .optional()
    .describe(
      'Only events of requests to these APIs. Omitted: all APIs of its team, and for `default` those of all teams.',
    ),
  description: z.string().max(DESCRIPTION_CHARS_MAX).optional().describe('A free-form note.'),
})

export type WebhookSpec = z.infer<typeof webhookSpecSchema>
