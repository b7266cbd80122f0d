// Logging in and signing up, which are the same steps: with a code from a mail, or with OpenID.
import { addSessionCookies } from 'raftway/http'
import { withHeaders, type Reply } from 'raftway/plugin'
import type { Result } from '../contracts.ts'
import { CODE_MINUTES } from '../settings.ts'
import { keyPage } from './account-pages.ts'
import { renderAlert, personalPage, sessionCookie, withForm } from './forms.ts'
import { html, type Content } from './html.ts'
import { admits, callLeader, toRefusal, TOO_MANY, type Refusal } from './leader.ts'
import { notFound, redirect, type Handler, type Visit } from './page.ts'
import { verifyProof } from './proof.ts'

const NO_PROOF: Refusal = {
  type: 'refused',
  status: 400,
  message: 'The check of your browser has failed or expired. Try again.',
}

const NO_OIDC = 'the route `openid` of a portal needs the plugin `oidc`'
const NO_ID_TOKEN =
  'a login to a portal has no ID token: set `keepIdToken`, make `oidc` the only authentication plugin of the route `openid`, put `callbackPath` below ' +
  'that route, and remove claims from ID tokens of more than 5 KB, which do not fit into the session cookie'

/** The form that requests a code. */
export function loginPage(visit: Visit, refusal?: Refusal, email = ''): Reply {
  const { base, options } = visit
  const body = html`<h1>Log in or sign up</h1>
    <p class="muted">We send you a code by mail. You need no password.</p>
    ${renderAlert(refusal)}
    <noscript><p class="notice error">This form needs JavaScript to keep out bots.</p></noscript>
    <form
      class="form"
      name="login"
      method="post"
      action="${base}login"
      data-challenge="${base}challenge"
    >
      <label class="field">
        Email address
        <input
          name="email"
          type="email"
          autocomplete="email"
          maxlength="254"
          value="${email}"
          required
        />
      </label>
      <input name="proof" type="hidden" />
      <button class="button">Send code</button>
      <p class="muted" role="status"></p>
    </form>
    ${options.openid && html`<a class="button plain" href="${base}openid">Continue with ${options.openid.title}</a>`}`
  return personalPage(visit, { title: 'Log in', width: 'narrow', body }, refusal)
}

/** Sends a code, if the form has a valid proof of work. */
export const sendCode = withForm(async (visit, form) => {
  const email = form('email')
  if (!admits(visit)) return loginPage(visit, TOO_MANY, email)
  const proof = await verifyProof(visit, form('proof'))
  if (proof === null) return loginPage(visit, NO_PROOF, email)
  const result = await callLeader(visit, { type: 'send-code', email, proof })
  if (result.type !== 'sent') return loginPage(visit, toRefusal(result), email)
  const intro = result.isPaused
    ? html`Sign-ups are paused for today. If <strong>${email}</strong> has an account, we have sent
        it a code.`
    : html`We have sent a code to <strong>${email}</strong>. It is valid for ${CODE_MINUTES}
        minutes.`
  return codePage(visit, { intro, ticket: result.ticket })
})

/** The target of the link in a mail. The code is in the fragment, so a GET cannot use it up. */
export const showConfirmation: Handler = (visit) =>
  codePage(visit, { intro: 'Continue only if you requested this code yourself.', ticket: '' })

/** Uses up a code, and starts a session. */
export const confirmCode = withForm(async (visit, form) => {
  const ticket = form('ticket')
  const result = await callLeader(visit, { type: 'confirm', ticket, code: form('code') })
  if (result.type === 'account') return loggedIn(visit, result)
  return codePage(visit, { intro: 'The code has eight digits.', ticket }, toRefusal(result))
})

/** Starts a session for the user whom the plugin `oidc` has authenticated on this route. The leader verifies their ID token again. */
export const logInWithOpenId: Handler = async (visit) => {
  const { api, context, options, plugins, services } = visit
  if (options.openid === undefined) return notFound(visit)
  const idToken = context.identity?.claims?.['id_token']
  addSessionCookies(context, withoutOidcSession(visit))
  if (typeof idToken !== 'string') {
    services.warn({ api }, plugins.oidc === undefined ? NO_OIDC : NO_ID_TOKEN)
    const message = `The login with ${options.openid.title} is not set up correctly. Use a code.`
    return loginPage(visit, { type: 'refused', status: 503, message })
  }
  const result = await callLeader(visit, { type: 'openid', idToken })
  return result.type === 'account' ? loggedIn(visit, result) : loginPage(visit, toRefusal(result))
}

/** The cookies of `oidc` are sent to every path of the host, and would log in their holder again, even after a logout. */
function withoutOidcSession({ context, plugins }: Visit): string[] {
  const own = plugins.oidc?.cookie ?? 'raftway-session'
  const secure = context.exchange.isTls ? '; Secure' : ''
  return (context.exchange.header('cookie') ?? '')
    .split(';')
    .map((pair) => pair.replace(/=.*/, '').trim())
    .filter((name) => name.replace(/\.\d+$/, '') === own)
    .map((name) => `${name}=; Path=/; Max-Age=0${secure}`)
}

/** A sign-up with the form of API Umbrella ends with a key. */
function loggedIn(
  visit: Visit,
  { account, secret, session = '' }: Extract<Result, { type: 'account' }>,
): Reply {
  const reply =
    secret === undefined ? redirect(`${visit.base}account`) : keyPage({ ...visit, account }, secret)
  return { ...withHeaders(reply, { 'Set-Cookie': sessionCookie(visit, session) }), isLogin: true }
}

function codePage(
  visit: Visit,
  { intro, ticket }: { readonly intro: Content; readonly ticket: string },
  refusal?: Refusal,
): Reply {
  const body = html`<h1>Enter your code</h1>
    <p class="muted">${intro}</p>
    ${renderAlert(refusal)}
    <form class="form" name="confirm" method="post" action="${visit.base}confirm">
      <label class="field">
        Code
        <input name="code" inputmode="numeric" autocomplete="one-time-code" required />
      </label>
      <input name="ticket" type="hidden" value="${ticket}" />
      <button class="button">Continue</button>
    </form>
    <p><a href="${visit.base}login">Request a new code</a></p>`
  return personalPage(visit, { title: 'Enter your code', width: 'narrow', body }, refusal)
}
