// What the login and the account pages have in common: forms, the session cookie and the protection against other sites.
import { privateCookie } from 'raftway/plugin'
import { encodeHeaderValue, type Reply } from 'raftway/plugin'
import { SESSION_COOKIE } from '../manifest.ts'
import { SESSION_SECONDS } from '../settings.ts'
import { html, type Content } from './html.ts'
import type { Refusal } from './leader.ts'
import { messagePage, page, type Handler, type Page, type Visit } from './page.ts'
import { renderScript } from './script.ts'

/** The contract of the leader accepts no longer values. */
const VALUE_CHARS_MAX = 8_192

/** Returns a field of a form. A missing field is empty. */
export type Form = (name: string) => string

/** Handles a form of the portal's own pages. Refuses those of other sites (cross-site request forgery). */
export function withForm(handle: (visit: Visit, form: Form) => Promise<Reply>): Handler {
  return (visit) => (isFromOwnPage(visit) ? handle(visit, readForm(visit)) : refuseOtherSite(visit))
}

/** Refuses scripts of other origins, which the plugin `cors` may allow to read the response. A link sends no Origin. */
export function withoutOtherOrigins(handle: Handler): Handler {
  return (visit) =>
    visit.context.exchange.header('origin') === undefined || isFromOwnPage(visit)
      ? handle(visit)
      : refuseOtherSite(visit)
}

function refuseOtherSite(visit: Visit): Reply {
  const message = html`This request came from another site, so nothing was done. Go to
    <a href="${visit.base}account">your account</a>.`
  return messagePage(visit, 403, 'Request refused', message)
}

/** Reads the request body as a form. */
export function readForm({ context }: Visit): Form {
  const fields = new URLSearchParams(context.outgoing.body?.toString() ?? '')
  return (name) => (fields.get(name) ?? '').slice(0, VALUE_CHARS_MAX)
}

/** Returns a page for one visitor. `refusal` sets its status. */
export function personalPage(visit: Visit, content: Page, refusal?: Refusal): Reply {
  const head = renderScript(visit)
  return { ...page(visit, { ...content, head, status: refusal?.status ?? 200 }), isLogin: true }
}

/** The message of a refusal, for the top of a page. */
export function renderAlert(refusal: Refusal | undefined): Content {
  return refusal && html`<p class="notice error" role="alert">${refusal.message}</p>`
}

/** The visitor's session, which only the leader can verify. Empty: there is none. */
export function readSessionCookie({ context }: Visit): string {
  return (privateCookie(context, SESSION_COOKIE) ?? '').slice(0, VALUE_CHARS_MAX)
}

/** The Set-Cookie value for the session cookie. An empty session removes it. */
export function sessionCookie(visit: Visit, session: string): string {
  const { base, context, options } = visit
  const { isTls, host } = context.exchange
  // A proxy that is not trusted may end TLS.
  const url = URL.parse(options.url ?? '')
  const secure = isTls || (url?.protocol === 'https:' && url.hostname === host) ? '; Secure' : ''
  const seconds = session === '' ? 0 : SESSION_SECONDS
  // With SameSite=Strict, the redirect after a login with OpenID would arrive without it.
  return encodeHeaderValue(
    `${SESSION_COOKIE}=${session}; Path=${base}account; Max-Age=${seconds}; HttpOnly; SameSite=Lax${secure}`,
  )
}

/** Browsers send Sec-Fetch-Site only to secure origins, and Origin with every POST. */
function isFromOwnPage({ context: { exchange }, options }: Visit): boolean {
  const site = exchange.header('sec-fetch-site')
  if (site !== undefined) return site === 'same-origin'
  const origin = URL.parse(exchange.header('origin') ?? '')
  if (origin === null) return false
  const own = [`${exchange.isTls ? 'https' : 'http'}://${exchange.authority}`, options.url ?? '']
  return own.some((url) => URL.parse(url)?.origin === origin.origin)
}
