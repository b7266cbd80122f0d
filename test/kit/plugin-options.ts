// The options of the test plugins. They load on demand, so that worker threads start without zod.
import { z } from 'zod'
import { quotasSchema, rateLimitsSchema, secretNameSchema } from 'raftway/schemas'

const headers = z.record(z.string(), z.string())
const edits = z.strictObject({ set: headers, add: headers }).partial()

export const SCHEMAS = {
  document: z.strictObject({ text: z.string() }),
  guard: z
    .strictObject({
      role: z.string(),
      bytesMax: z.int(),
      gone: z.boolean(),
      holdsQuery: z.string(),
      regex: z.string(),
      upstream: z.string(),
    })
    .partial(),
  headers: z.strictObject({ request: edits, response: edits }).partial(),
  key: z
    .strictObject({
      header: z.string(),
      query: z.string(),
      adopt: z.record(z.string(), z.unknown()),
    })
    .partial(),
  limit: z.strictObject({ limits: rateLimitsSchema }).partial(),
  login: z.strictObject({ anonymous: z.string() }).partial(),
  quota: z.strictObject({ quotas: quotasSchema }).partial(),
  reply: z.strictObject({ status: z.int(), body: z.string(), redirect: z.string() }).partial(),
  token: z
    .strictObject({
      keys: z.array(secretNameSchema),
      claims: z.record(z.string(), z.string()),
      plans: z.array(z.string()),
      url: z.string(),
      clientId: z.string(),
      clientSecret: secretNameSchema,
      callbackPath: z.string(),
      logoutPath: z.string(),
    })
    .partial(),
  wait: z.strictObject({ url: z.string() }),
}
