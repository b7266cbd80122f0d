import type { Response } from 'express'
import { ERROR_CODES, isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { type Call, type IncomingCall, rawCall } from '#control-plane/api/calls.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { readLogin, writeLogin, type OpenIdClient } from './openid-client.ts'
import { deliverSession, readCookie } from './session-cookie.ts'
import { invalidParameter, parseQueryParameters } from '#control-plane/api/input.ts'
import { CONSOLE } from './contracts.ts'
import { stateOf } from './state.ts'

const LOGIN_COOKIE = 'raftway-login'
const LOGIN_SECONDS_MAX = 600

/**
 * OpenID login: the console redirects to `start`, and the provider redirects back to `/v1/openid`. The paths are chosen so that
 * browsers automatically scope each cookie to the right folder, under any path prefix.
 */
export const OPENID_CALLS: readonly Call[] = [
  rawCall(CONSOLE.startLogin, start),
  rawCall(CONSOLE.finishLogin, finish),
]

/** `base`: the address of the API, as the browser sees it. `view`: the console view that the user came from. */
async function start({
  api,
  response,
  query,
}: IncomingCall<typeof CONSOLE.startLogin>): Promise<void> {
  const client = clientOf(api)
  const base = URL.parse(query.base)
  if (base === null || !/^https?:$/.test(base.protocol))
    throw invalidParameter('base', 'must be a URL')
  const { url, login } = await client.start(new URL('v1/openid', base).href, query.view)
  const cookie = `${LOGIN_COOKIE}=${writeLogin(login)}; HttpOnly; SameSite=Lax; Max-Age=${LOGIN_SECONDS_MAX}`
  response.setHeader('Set-Cookie', base.protocol === 'https:' ? `${cookie}; Secure` : cookie)
  redirect(response, url)
}

async function finish({
  api,
  request,
  response,
}: IncomingCall<typeof CONSOLE.finishLogin>): Promise<void> {
  const client = clientOf(api)
  const login = readLogin(readCookie(request.headers.cookie, LOGIN_COOKIE) ?? '')
  try {
    if (login === null)
      throw new RaftwayError('LOGIN_FAILED', 'The login took too long. Sign in again.')
    const { name, role } = await client.finish(login, parseQueryParameters(request.url))
    const { identity, state } = api.plane
    const session = stateOf(api).sessions.begin({
      type: 'login',
      name,
      role,
      revision: state.revision,
    })
    const isSecure = login.redirectUri.startsWith('https:')
    const key =
      session === null ? '' : deliverSession(session, { request, response, identity, isSecure })
    // Browsers never send the fragment to a server. The page removes the key from it.
    const view = login.view.startsWith('#/') ? login.view.slice(1) : '/'
    redirect(response, `../console/#key=${key}${view}`)
  } catch (error) {
    if (!isRaftwayError(error)) throw error
    api.logger.info({ code: error.code, reason: error.message }, 'a login to the console failed')
    sendFailure(response, error)
  }
}

/** An HTML page, because the provider redirected the user's browser here. */
function sendFailure(response: Response, error: RaftwayError): void {
  const reason = error.message.replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`)
  response.statusCode = ERROR_CODES[error.code].status
  response.setHeader('Content-Type', 'text/html; charset=utf-8')
  response.end(
    `<!doctype html>\n<html lang="en">\n<meta charset="utf-8">\n<title>Raftway</title>\n` +
      `<h1>The login failed</h1>\n<p>${reason}</p>\n<p><a href="../console/">Back to the console</a></p>\n</html>\n`,
  )
}

function clientOf(api: ApiContext): OpenIdClient {
  const { openId } = stateOf(api)
  if (openId !== null) return openId
  const detail = `${api.plane.self.name} has no OpenID login configured. Start it with --openid-issuer.`
  throw new RaftwayError('UNKNOWN_CALL', detail)
}

function redirect(response: Response, location: string): void {
  response.statusCode = 303
  response.setHeader('Location', location)
  response.end()
}
