import type { JsonObject } from '#shared/text/json.ts'
import { findXmlError } from '#shared/text/xml-fault.ts'
import type { ApiErrors } from '#shared/definitions/api-errors.ts'
import type { ErrorCode } from '#shared/base/errors.ts'
import { ERROR_VARIABLES, errorTemplateFault } from '#shared/text/error-template.ts'
import { isSet, type Settings } from './settings.ts'

/** API Umbrella's errors: the matching Raftway codes, and the default responses. */
const ERRORS: Readonly<
  Record<string, { readonly codes: readonly ErrorCode[]; readonly usual: JsonObject }>
> = {
  not_found: {
    codes: ['NOT_FOUND'],
    usual: { message: 'The requested URL was not found on this server.' },
  },
  api_key_missing: {
    codes: ['API_KEY_MISSING'],
    usual: { status_code: 403, message: 'No api_key was supplied. Get one at {{signup_url}}' },
  },
  api_key_invalid: {
    codes: ['API_KEY_INVALID'],
    usual: {
      status_code: 403,
      message: 'An invalid api_key was supplied. Get one at {{signup_url}}',
    },
  },
  api_key_disabled: {
    codes: ['API_KEY_DISABLED', 'CONSUMER_DISABLED'],
    usual: {
      status_code: 403,
      code: 'API_KEY_DISABLED',
      message:
        'The api_key supplied has been disabled. Contact us at {{contact_url}} for assistance',
    },
  },
  api_key_unverified: {
    codes: ['API_KEY_UNVERIFIED'],
    usual: {
      status_code: 403,
      message:
        'The api_key supplied has not been verified yet. Please check your e-mail to verify the API key. ' +
        'Contact us at {{contact_url}} for assistance',
    },
  },
  api_key_unauthorized: {
    codes: ['ACCESS_DENIED'],
    usual: {
      status_code: 403,
      code: 'API_KEY_UNAUTHORIZED',
      message:
        'The api_key supplied is not authorized to access the given service. Contact us at {{contact_url}} for assistance',
    },
  },
  over_rate_limit: {
    codes: ['OVER_RATE_LIMIT'],
    usual: {
      status_code: 429,
      message:
        'You have exceeded your rate limit. Try again later or contact us at {{contact_url}} for assistance',
    },
  },
  https_required: {
    codes: ['HTTPS_REQUIRED'],
    usual: {
      status_code: 400,
      message: 'Requests must be made over HTTPS. Try accessing the API at: {{https_url}}',
    },
  },
  internal_server_error: {
    codes: ['INTERNAL'],
    usual: {
      status_code: 500,
      code: 'INTERNAL_SERVER_ERROR',
      message:
        'An unexpected error has occurred. Try again later or contact us at {{contact_url}} for assistance',
    },
  },
}

/**
 * Returns the `errors` of an API, and the members of `error_data` and `error_templates` that cannot be converted. `keepErrors`: also
 * include the default errors and the statuses.
 */
export function convertErrors(
  settings: Settings,
  keepErrors: boolean,
): { readonly errors: ApiErrors; readonly lost: readonly string[] } {
  const lost: string[] = []
  const given = (settings.error_data ?? {}) as Readonly<Record<string, JsonObject | undefined>>
  const common = extractTexts(given['common'])
  const known = new Set([...ERROR_VARIABLES, ...Object.keys(common)])
  const checked = (place: string, text: string, escaping: EscapeMode): string | undefined => {
    const plain = plainTemplate(text)
    if (errorTemplateFault(plain, escaping, known, findXmlError) === null) return plain
    lost.push(place)
    return undefined
  }
  const data = mapped(common, (text, name) => checked(`error_data.common.${name}`, text, 'text'))
  const templates = mapped(extractTexts(settings.error_templates), (text, format) =>
    isFormat(format) ? checked(`error_templates.${format}`, text, format) : undefined,
  )
  const messages: Record<string, string> = {}
  const codes: Record<string, string> = {}
  const statuses: Record<string, number> = {}
  for (const [name, { codes: ours, usual }] of Object.entries(ERRORS)) {
    const own = given[name] ?? {}
    const { status_code: status, code, message } = keepErrors ? { ...usual, ...own } : own
    const text =
      typeof message === 'string'
        ? checked(`error_data.${name}.message`, message, 'text')
        : undefined
    for (const each of ours) {
      if (text !== undefined) messages[each] = text
      if (typeof code === 'string' && code !== each) codes[each] = code
      if (keepErrors && Number.isInteger(Number(status))) statuses[each] = Number(status)
    }
  }
  const all = { data, templates, messages, codes, statuses }
  const errors = Object.fromEntries(Object.entries(all).filter(([, members]) => isSet(members)))
  // Browser scripts need this header to read errors such as 429.
  return { errors: { headers: { 'Access-Control-Allow-Origin': '*' }, ...errors }, lost }
}

type EscapeMode = Parameters<typeof errorTemplateFault>[1]

function isFormat(name: string): name is 'json' | 'xml' | 'csv' | 'html' {
  return ['json', 'xml', 'csv', 'html'].includes(name)
}

function extractTexts(members: JsonObject | null | undefined): Readonly<Record<string, string>> {
  const texts = Object.entries(members ?? {}).flatMap(([name, value]): [string, string][] =>
    typeof value === 'string' && value !== '' ? [[name, value]] : [],
  )
  return Object.fromEntries(texts)
}

/** Triple braces become double braces, because values are escaped for the output format. */
function plainTemplate(text: string): string {
  return text.replaceAll(/\{\{\{?&?\s*([A-Za-z][\w.-]*)\s*\}?\}\}/g, '{{$1}}')
}

function mapped(
  texts: Readonly<Record<string, string>>,
  change: (text: string, name: string) => string | undefined,
): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(texts).flatMap(([name, text]): [string, string][] => {
      const changed = change(text, name)
      return changed === undefined ? [] : [[name, changed]]
    }),
  )
}
