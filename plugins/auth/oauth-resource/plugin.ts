import type { CompilePlugin, Exchange, Reply } from '../../../gateway/plugin.ts'
import type { declaration, OauthResourceOptions } from './options.ts'
import { detachBytes } from '../../../shared/detach.ts'

const METADATA_PATH = '/.well-known/oauth-protected-resource'

export const compile: CompilePlugin<typeof declaration> = (options) => {
  const scope = options.scopes === undefined ? '' : `, scope="${options.scopes.join(' ')}"`
  return {
    request({ exchange }) {
      const { method, path } = exchange
      const isAsked = path === METADATA_PATH || path.startsWith(`${METADATA_PATH}/`)
      const isRead = method === 'GET' || method === 'HEAD'
      return isAsked && isRead ? metadataReply(options, exchange) : undefined
    },
    responseHead(status, head, { exchange }) {
      if (status !== 401) return
      const path = exchange.path.replaceAll(/["\\]/g, encodeURIComponent)
      const metadata = `resource_metadata="${originOf(exchange)}${METADATA_PATH}${path}"${scope}`
      head.set('WWW-Authenticate', withParameters(head.get('www-authenticate'), metadata))
    },
  }
}

/** RFC 9728 3.2. */
function metadataReply(
  { authorizationServers, path = '/', scopes }: OauthResourceOptions,
  exchange: Exchange,
): Reply {
  const asked = exchange.path.slice(METADATA_PATH.length)
  const body = {
    resource: `${originOf(exchange)}${asked === '' ? path : asked}`,
    authorization_servers: authorizationServers,
    bearer_methods_supported: ['header'],
    ...(scopes !== undefined && { scopes_supported: scopes }),
  }
  return {
    status: 200,
    lines: 'Content-Type: application/json\r\n',
    body: detachBytes(JSON.stringify(body)),
    code: null,
  }
}

/** Adds parameters to the Bearer challenge, or a challenge if there is none. Clients read only the first of several. */
function withParameters(challenges: string | undefined, parameters: string): string {
  if (challenges === undefined) return `Bearer ${parameters}`
  const found = /(^|, )Bearer(?: |(?=,|$))/i.exec(challenges)
  if (found === null) return `Bearer ${parameters}, ${challenges}`
  const before = challenges.slice(0, found.index + (found[1]?.length ?? 0))
  const after = challenges.slice(found.index + found[0].length)
  const joint = after === '' || after.startsWith(',') ? '' : ', '
  return `${before}Bearer ${parameters}${joint}${after}`
}

function originOf({ authority, isTls }: Exchange): string {
  return `${isTls ? 'https' : 'http'}://${authority}`
}
