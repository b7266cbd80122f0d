import { STATUS_CODES } from 'node:http'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { ServerBlock } from './read/listeners.ts'
import { setting, type Scope } from './read/scope.ts'

const PAGE =
  '<html>\r\n<head><title>{{status}} {{message}}</title></head>\r\n<body>\r\n<center><h1>{{status}} {{message}}</h1></center>\r\n' +
  '<hr><center>nginx</center>\r\n</body>\r\n</html>'

/** Gives an API nginx's error responses. Replies with an error status and no body also get nginx's page. */
export function withErrors(spec: ApiSpec, errors: ApiSpec['errors']): ApiSpec {
  const paged = <T extends Pick<ApiSpec, 'plugins'>>(holder: T): T => {
    const reply = holder.plugins?.reply
    if (reply === undefined || reply === false || reply.body !== undefined) return holder
    const { status = 200 } = reply
    if (status < 400) return holder
    const body = PAGE.replaceAll(
      '{{status}} {{message}}',
      `${status} ${STATUS_CODES[status] ?? ''}`.trim(),
    )
    return { ...holder, plugins: { ...holder.plugins, reply: { ...reply, body } } }
  }
  return { ...paged(spec), routes: spec.routes.map(paged), errors }
}

/** Errors in nginx's format: its statuses, reasons and pages. */
export function convertErrors(http: Scope, servers: readonly ServerBlock[]): ApiSpec['errors'] {
  const scope =
    servers.find(({ scope: each }) => setting(each, 'limit_req_status') !== undefined)?.scope ??
    http
  const overLimit = Number(setting(scope, 'limit_req_status') ?? 503)
  return {
    format: 'html',
    templates: { html: PAGE },
    statuses: { OVER_RATE_LIMIT: overLimit },
    messages: {
      ACCESS_DENIED: 'Forbidden',
      BODY_TOO_LARGE: 'Request Entity Too Large',
      CREDENTIALS_MISSING: 'Authorization Required',
      CREDENTIALS_INVALID: 'Authorization Required',
      NOT_FOUND: 'Not Found',
      OVER_RATE_LIMIT: overLimit === 429 ? 'Too Many Requests' : 'Service Temporarily Unavailable',
      UPSTREAM_TIMEOUT: 'Gateway Time-out',
      UPSTREAM_UNREACHABLE: 'Bad Gateway',
    },
  }
}
