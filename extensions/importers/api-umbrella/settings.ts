import { z } from 'zod'
import { limitSchema } from './limits.ts'

const textSchema = z.string().nullish()
const flagSchema = z.boolean().nullish()
const listSchema = z.array(z.string()).nullish()
const headersSchema = z.array(z.looseObject({ key: z.string(), value: textSchema })).nullish()
const objectSchema = z.record(z.string(), z.unknown()).nullish()

/** The settings of a backend, of a rule, or the defaults of all. Null, missing and empty members are inherited. */
export const settingsSchema = z.looseObject({
  allowed_ips: listSchema,
  allowed_referers: listSchema,
  anonymous_rate_limit_behavior: textSchema,
  api_key_verification_level: textSchema,
  api_key_verification_transition_start_at: textSchema,
  append_query_string: textSchema,
  authenticated_rate_limit_behavior: textSchema,
  default_response_headers: headersSchema,
  disable_api_key: flagSchema,
  error_data: objectSchema,
  error_templates: objectSchema,
  headers: headersSchema,
  http_basic_auth: textSchema,
  override_response_headers: headersSchema,
  pass_api_key_header: flagSchema,
  pass_api_key_query_param: flagSchema,
  rate_limit_bucket_name: textSchema,
  rate_limit_mode: textSchema,
  rate_limits: z.array(limitSchema).nullish(),
  redirect_https: flagSchema,
  require_https: textSchema,
  require_https_transition_start_at: textSchema,
  required_roles: listSchema,
  required_roles_override: flagSchema,
})

export type Settings = Readonly<z.infer<typeof settingsSchema>>

/** The defaults for unset settings. */
export const DEFAULT_SETTINGS: Settings = {
  require_https: 'required_return_error',
  rate_limits: [
    { duration: 1_000, limit_by: 'ip', limit: 50, distributed: false },
    { duration: 1_000, limit_by: 'apiKey', limit: 20, distributed: false },
    { duration: 15_000, limit_by: 'ip', limit: 250, distributed: true },
    { duration: 15_000, limit_by: 'apiKey', limit: 150, distributed: true },
    {
      duration: 3_600_000,
      limit_by: 'apiKey',
      limit: 1_000,
      distributed: true,
      response_headers: true,
    },
  ],
}

/** Members outside the schema that do not affect requests. */
const HARMLESS =
  /^_?id$|_string$|_yaml_strings$|^(created|updated|deleted)_|^(disable_analytics|version)$/

/** Lists members that this version does not recognize. They may have restricted access. */
export function unknownMembers(settings: Settings | null | undefined): readonly string[] {
  return Object.entries(settings ?? {})
    .filter(
      ([name, value]) => !(name in settingsSchema.shape) && !HARMLESS.test(name) && isSet(value),
    )
    .map(([name]) => name)
}

/** Whether a member sets anything. */
export function isSet(value: unknown): boolean {
  if (value === null || value === undefined || value === false || value === '') return false
  return typeof value !== 'object' || Object.keys(value).length > 0
}

/** Returns the settings of a rule or backend with what it inherits. Lists replace lists; only roles accumulate. */
export function inherit(parent: Settings, own: Settings | null | undefined): Settings {
  const set = Object.entries(own ?? {}).filter(
    // `false` is a value: four members are never null, so they always override the parent's.
    ([, value]) => value === false || isSet(value),
  )
  const merged: Settings = { ...parent, ...Object.fromEntries(set) }
  const roles =
    own?.required_roles_override === true
      ? (own.required_roles ?? [])
      : [...new Set([...(parent.required_roles ?? []), ...(own?.required_roles ?? [])])]
  return { ...merged, required_roles: roles }
}
