import type { ApiErrors } from '#shared/definitions/api-errors.ts'
import type { Plugins } from './model.ts'

/** Tyk writes its errors like this. */
const TEMPLATES = {
  json: '{\n    "error": {{message}}\n}',
  xml: '<?xml version = "1.0" encoding = "UTF-8"?>\n<error>{{message}}</error>',
}

type Code = keyof NonNullable<ApiErrors['messages']>

/** The status and message of an error, as Tyk's clients expect them. */
type TykError = readonly [code: Code, status: number, text: string]

const ALWAYS: readonly TykError[] = [
  ['UPSTREAM_UNREACHABLE', 500, 'There was a problem proxying the request'],
]

const DISALLOWED = 'Access to this API has been disallowed'
const FORBIDDEN = 'Requested endpoint is forbidden'

/** What Tyk responds on a blocked path. */
export const FORBIDDEN_REPLY = {
  status: 403,
  body: TEMPLATES.json.replace('{{message}}', JSON.stringify(FORBIDDEN)),
}

const UNAUTHORISED = 'Key not authorised'

/** Errors that belong to a plugin. */
const BY_PLUGIN: { readonly [Name in keyof Plugins]?: readonly TykError[] } = {
  'key-auth': [
    ['API_KEY_MISSING', 401, 'Authorization field missing'],
    ['API_KEY_INVALID', 403, DISALLOWED],
    ['API_KEY_EXPIRED', 401, 'Key has expired, please renew'],
    ['API_KEY_DISABLED', 403, 'Key is inactive, please renew'],
    ['OVER_QUOTA', 403, 'Quota exceeded'],
    ['OVER_RATE_LIMIT', 429, 'Rate limit exceeded'],
  ],
  jwt: [
    ['TOKEN_MISSING', 400, 'Authorization field missing'],
    ['TOKEN_INVALID', 403, 'Key not authorized'],
    ['TOKEN_EXPIRED', 401, 'Key not authorized: token has expired'],
    ['OVER_RATE_LIMIT', 429, 'Rate limit exceeded'],
  ],
  'rate-limit': [['OVER_RATE_LIMIT', 429, 'API Rate limit exceeded']],
  validate: [['REQUEST_INVALID', 422, 'The request does not fit its schema']],
  'size-limit': [
    ['BODY_TOO_LARGE', 400, 'Request is too large'],
    ['LENGTH_REQUIRED', 411, 'Content length is required for this request'],
  ],
}

const OPENID: readonly TykError[] = [
  ['TOKEN_MISSING', 401, UNAUTHORISED],
  ['TOKEN_INVALID', 401, UNAUTHORISED],
  ['TOKEN_EXPIRED', 401, UNAUTHORISED],
  ['SCOPE_INSUFFICIENT', 401, UNAUTHORISED],
  ['OVER_RATE_LIMIT', 429, 'Rate limit exceeded'],
]

/** Returns errors in Tyk's format, for an API that has these plugins on itself or its routes. */
export function errorsFor(plugins: readonly Plugins[]): ApiErrors {
  const has = (name: keyof Plugins): boolean => plugins.some((each) => Boolean(each[name]))
  const isOpenId = plugins.some(({ jwt }) => (jwt === false ? null : jwt)?.scopes?.claim === 'aud')
  const hasLogin = has('key-auth') || has('jwt') || has('basic-auth')
  const names = ['validate', 'size-limit', 'rate-limit', 'key-auth', 'jwt'] as const
  const known = names.flatMap((name) => {
    if (!has(name)) return []
    return name === 'jwt' && isOpenId ? OPENID : (BY_PLUGIN[name] ?? [])
  })
  const denied: TykError = ['ACCESS_DENIED', 403, hasLogin ? DISALLOWED : FORBIDDEN]
  return buildErrors([...ALWAYS, ...known, ...(hasLogin || has('ip-deny') ? [denied] : [])])
}

/** Returns the error of an Api that refuses everything. */
export function refusedWith(text: string): ApiErrors {
  return buildErrors([['ACCESS_DENIED', 403, text]])
}

export const UNKNOWN_VERSION = 'This API version does not seem to exist'
export const EXPIRED_VERSION =
  'Api Version has expired, please check documentation or contact administrator'

function buildErrors(known: readonly TykError[]): ApiErrors {
  const statuses = known.filter(([code, status]) => USUAL[code] !== status)
  return {
    templates: TEMPLATES,
    ...(statuses.length === 0
      ? {}
      : { statuses: Object.fromEntries(statuses.map(([code, status]) => [code, status])) }),
    messages: Object.fromEntries(known.map(([code, , text]) => [code, text])),
  }
}

/** Statuses that Raftway has too. */
const USUAL: { readonly [Name in Code]?: number } = {
  API_KEY_MISSING: 401,
  API_KEY_EXPIRED: 401,
  API_KEY_DISABLED: 403,
  TOKEN_MISSING: 401,
  TOKEN_INVALID: 401,
  TOKEN_EXPIRED: 401,
  ACCESS_DENIED: 403,
  OVER_RATE_LIMIT: 429,
  LENGTH_REQUIRED: 411,
}
