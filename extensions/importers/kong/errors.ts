import type { ApiErrors } from '../../../shared/definitions/api-errors.ts'
import { Fields } from './read/fields.ts'
import type { KongPlugin } from './read/entities.ts'

/** Kong's own messages. */
const MESSAGES: ApiErrors['messages'] = {
  ACCESS_DENIED: 'You cannot consume this service',
  API_KEY_INVALID: 'Unauthorized',
  API_KEY_MISSING: 'No API key found in request',
  BODY_TOO_LARGE: 'Request size limit exceeded',
  BOT_DENIED: 'Forbidden',
  CREDENTIALS_INVALID: 'Unauthorized',
  CREDENTIALS_MISSING: 'Unauthorized',
  HTTPS_REQUIRED: 'Please use HTTPS protocol',
  NOT_FOUND: 'no Route matched with those values',
  OVER_RATE_LIMIT: 'API rate limit exceeded',
  TOKEN_EXPIRED: 'Unauthorized',
  TOKEN_INVALID: 'Unauthorized',
  TOKEN_MISSING: 'Unauthorized',
  UPSTREAM_TIMEOUT: 'The upstream server is timing out',
  UPSTREAM_UNHEALTHY: 'failure to get a peer from the ring-balancer',
  UPSTREAM_UNREACHABLE: 'An invalid response was received from the upstream server',
}

/** Returns errors in Kong's format: JSON with a `message`. `plugins` are those of a route, and may set messages. */
export function kongErrors(plugins: readonly KongPlugin[]): ApiErrors {
  const messages = { ...MESSAGES }
  const statuses: NonNullable<ApiErrors['statuses']> = { HTTPS_REQUIRED: 426 }
  const take = (
    plugin: string,
    code: 'OVER_RATE_LIMIT' | 'ACCESS_DENIED',
    [statusField, messageField]: readonly [string, string],
  ): void => {
    const found = plugins.find(({ name }) => name === plugin)
    if (found === undefined) return
    const fields = new Fields({ place: found.place, value: found.config })
    const [status, message] = [fields.number(statusField), fields.text(messageField)]
    if (status !== undefined && status >= 400 && status < 600) statuses[code] = status
    if (message !== undefined && message !== '') messages[code] = message.replaceAll('{{', '{ {')
  }
  take('rate-limiting', 'OVER_RATE_LIMIT', ['error_code', 'error_message'])
  take('ip-restriction', 'ACCESS_DENIED', ['status', 'message'])
  return { templates: { json: '{"message":{{message}}}' }, statuses, messages }
}
