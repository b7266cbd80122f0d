import type { JsonObject } from '#shared/text/json.ts'
import { z } from 'zod'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { check } from '#shared/definitions/issues.ts'
import type { Issue } from '#shared/base/errors.ts'
import { DESCRIPTION_CHARS_MAX } from '#shared/base/bounds.ts'
import { limitSchema, convertLimits } from './limits.ts'
import { roleName } from './protection.ts'
import { withoutEmpty } from '../parts/values.ts'

const textSchema = z.string().nullish()
const flagSchema = z.boolean().nullish()

const userSchema = z.looseObject({
  id: z.string(),
  api_key: textSchema,
  created_at: textSchema,
  email: textSchema,
  email_verified: flagSchema,
  enabled: flagSchema,
  first_name: textSchema,
  last_name: textSchema,
  metadata: z.record(z.string(), z.unknown()).nullish(),
  registration_source: textSchema,
  roles: z.array(z.string()).nullish(),
  settings: z
    .looseObject({
      allowed_ips: z.array(z.string()).nullish(),
      allowed_referers: z.array(z.string()).nullish(),
      rate_limit_mode: textSchema,
      rate_limits: z.array(limitSchema).nullish(),
    })
    .nullish(),
  throttle_by_ip: flagSchema,
  use_description: textSchema,
  website: textSchema,
})

type User = z.infer<typeof userSchema>
/**
 * Converts a user from the admin API of API Umbrella, alone or below `user`, to the members of a row. The user's own limits replace
 * those of APIs, as in API Umbrella. An unlimited user gets the Plan `unlimited`.
 */
export function umbrellaUser(
  shown: JsonObject,
):
  | { readonly members: JsonObject; readonly leftOut: readonly Issue[] }
  | { readonly issues: readonly Issue[] } {
  const checked = check(userSchema, shown['user'] ?? shown)
  if (!checked.ok) return { issues: checked.issues }
  const user = checked.value
  const key = withoutEmpty({ key: user.api_key, keyCreatedAt: user.created_at })
  const members = { name: user.id.toLowerCase(), ...key, spec: withoutEmpty(buildSpec(user)) }
  return { members, leftOut: listUnsupportedFields(user) }
}

/** Lists the fields of a user that have no equivalent here. */
function listUnsupportedFields(user: User): readonly Issue[] {
  const leftOut: Issue[] = []
  if ((user.api_key ?? '') === '')
    leftOut.push({
      path: 'api_key',
      message:
        'the user has no key, so none is imported: create one with "raftway key create NAME"',
    })
  if (user.throttle_by_ip === true && !hasOwnLimits(user))
    leftOut.push({
      path: 'throttle_by_ip',
      message: 'left out: limits of APIs count all addresses of the user together',
    })
  if ((user.use_description ?? '').length > DESCRIPTION_CHARS_MAX)
    leftOut.push({
      path: 'use_description',
      message: `truncated to ${DESCRIPTION_CHARS_MAX} characters`,
    })
  return leftOut
}

/** API Umbrella applies a user's own limits even without a mode. An empty list is no limit: those of the APIs stay in force. */
function hasOwnLimits({ settings }: User): boolean {
  return settings?.rate_limit_mode !== 'unlimited' && (settings?.rate_limits ?? []).length > 0
}

function buildSpec(user: User): { readonly [Member in keyof ConsumerSpec]: unknown } {
  const { settings, use_description: use } = user
  const { allowed_ips: ips, allowed_referers: referers } = settings ?? {}
  return {
    enabled: user.enabled === false ? false : undefined,
    emailVerified: user.email_verified === true ? true : undefined,
    roles: user.roles?.map(roleName),
    plans: settings?.rate_limit_mode === 'unlimited' ? ['unlimited'] : undefined,
    ...(hasOwnLimits(user) ? { limits: ownLimits(user), replaceLimits: true } : {}),
    allow: withoutEmpty({ ips, referers }),
    metadata: buildMetadata(user),
    description: use === '' ? undefined : use?.slice(0, DESCRIPTION_CHARS_MAX),
  }
}

/** `throttle_by_ip` counts limits by key for each address. */
function ownLimits({ settings, throttle_by_ip: isByAddress }: User): ConsumerSpec['limits'] {
  const limits = convertLimits(settings?.rate_limits ?? [])
  return limits.map((limit) => (isByAddress === true ? { ...limit, by: 'ip' } : limit))
}

function buildMetadata(user: User): JsonObject {
  const own = Object.entries(user.metadata ?? {}).map(([name, value]): [string, string] => [
    name,
    typeof value === 'string' ? value : JSON.stringify(value),
  ])
  const known = {
    email: user.email,
    firstName: user.first_name,
    lastName: user.last_name,
    website: user.website,
    registrationSource: user.registration_source,
  }
  return { ...Object.fromEntries(own), ...withoutEmpty(known) }
}
