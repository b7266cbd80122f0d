import type { Reply } from 'raftway/plugin'
import type { Account, Action, Result } from '../contracts.ts'
import { KEY_DEFAULTS, listOffers, type Offer } from '../settings.ts'
import { listTokenUrls } from './catalog.ts'
import { renderAlert, personalPage } from './forms.ts'
import { html, type Content } from './html.ts'
import type { Refusal } from './leader.ts'
import { markdown } from './markdown.ts'
import type { Visit } from './page.ts'
import { renderTokenSteps } from './tokens.ts'
import { renderTime, usageSection } from './usage.ts'

type View = Visit & { readonly account: Account }

/** The account of a developer. Without a Plan, it starts with the choice of one. */
export function accountPage(
  visit: Visit,
  { account, usage }: Extract<Result, { type: 'account' }>,
  refusal?: Refusal,
): Reply {
  const view = { ...visit, account }
  const { email, isSuspended, keys, pending, plans, revision } = account
  const title = revision === 0 ? 'Choose a plan' : 'Your account'
  const body = html`<div class="row">
      <div>
        <h1>${title}</h1>
        <p class="muted">Logged in as ${email}</p>
      </div>
      ${formFor(view, 'log-out', html`<button class="button plain">Log out</button>`)}
    </div>
    ${renderAlert(refusal)}
    ${isSuspended && html`<p class="notice error">Your account is suspended, and its keys do not work. Contact the operators of this portal.</p>`}
    ${pending !== null && html`<p class="notice">Your request for the plan <strong>${formatTitle(view, pending)}</strong> is waiting for approval. We will notify you by mail.</p>`}
    ${plans.length + keys.length > 0 && [keySection(view), tokenSection(view), usage && usageSection(usage, visit.services.epochMs())]}
    ${planSection(view)} ${revision > 0 && !isSuspended && deleteSection(view)}`
  return personalPage(visit, { title, body }, refusal)
}

/** The only page that shows a key. */
export function keyPage(visit: View, secret: string): Reply {
  const body = html`<h1>Your API key</h1>
    <p class="notice">Copy this key now, and keep it secret. We cannot show it again.</p>
    <pre class="secret" id="secret">${secret}</pre>
    <div class="form">
      <button class="button" id="copy" aria-live="polite" hidden>Copy key</button>
      <a class="button plain" href="${visit.base}account">Go to your account</a>
    </div>
    <p class="muted">The <a href="${visit.base}">reference of each API</a> shows how to send it.</p>
    ${tokenSection(visit, secret)}`
  return personalPage(visit, { title: 'Your API key', width: 'narrow', body })
}

function tokenSection(view: View, secret?: string): Content {
  const { clientId: id, plans } = view.account
  return Array.from(
    listTokenUrls(view, plans),
    ([url, titles]) =>
      html`<h2>Get an access token</h2>
        <p>For ${titles.join(', ')}, exchange your key for a token.</p>
        ${renderTokenSteps(url, { id, secret })}`,
  )
}

function keySection(view: View): Content {
  const { keys, isSuspended } = view.account
  const { max = KEY_DEFAULTS.max } = view.options.keys ?? {}
  const creation = formFor(
    view,
    'create-key',
    html`<label class="field">
        Name (optional)
        <input
          name="key"
          maxlength="63"
          placeholder="production"
          autocapitalize="none"
          autocomplete="off"
        />
      </label>
      <button class="button">Create key</button>`,
  )
  const mayCreate = !isSuspended && keys.filter(({ isValid }) => isValid).length < max
  if (keys.length === 0)
    return html`<h2>API keys</h2>
      <p class="muted">You have no key.</p>
      ${mayCreate && creation}`
  return html`<h2>API keys</h2>
    <ul class="cards">
      ${keys.map((key) => keyCard(view, key))}
    </ul>
    ${mayCreate && disclosure('Add a key', creation)}`
}

function keyCard(view: View, key: Account['keys'][number]): Content {
  const { name, lastFour, createdAt, expiresAt, isValid } = key
  const { graceHours = KEY_DEFAULTS.graceHours } = view.options.keys ?? {}
  const choice = (type: Action['type'], label: string, effect: string): Content =>
    formFor(
      view,
      type,
      html`<input name="key" type="hidden" value="${name}" />
        <p>${effect}</p>
        <button class="button ${type === 'revoke-key' ? 'danger' : 'plain'}">${label}</button>`,
    )
  const grace = `${graceHours} more ${graceHours === 1 ? 'hour' : 'hours'}`
  const choices = [
    !view.account.isSuspended && [
      isValid &&
        graceHours > 0 &&
        choice('rotate-key', 'Rotate key', `Get a new key. This one works for up to ${grace}.`),
      choice(
        'replace-key',
        'Replace key',
        'Get a new key, and end this one now. Use this if it is lost or leaked.',
      ),
    ],
    choice('revoke-key', 'Revoke key', 'End this key now. This cannot be undone.'),
  ]
  return html`<li class="card">
    <div class="row">
      <h3>${name}</h3>
      <span class="badge">${isValid ? 'Active' : 'Not valid'}</span>
    </div>
    <p class="muted">
      ${lastFour !== null && html`Ends in <code>${lastFour}</code><br />`}
      ${createdAt !== null && html`Created ${renderTime(createdAt)}<br />`}
      ${expiresAt === null ? 'Does not expire' : html`Valid until ${renderTime(expiresAt)}`}
    </p>
    ${disclosure('Manage', choices)}
  </li>`
}

function planSection(view: View): Content {
  const { plans, mayChoosePlan, isSuspended } = view.account
  const offers = listOffers(view.options).filter(
    ({ name, access }) => access !== 'hidden' && !plans.includes(name),
  )
  const cards = html`<ul class="cards">
    ${offers.map((offer) => planCard(view, offer))}
  </ul>`
  const mayChoose = mayChoosePlan && !isSuspended && offers.length > 0
  if (plans.length === 0)
    return html`<h2>Plans</h2>
      ${mayChoose ? cards : html`<p>No plan is available. Contact the operators of this portal.</p>`}`
  return html`<h2>Plan</h2>
    <p>Your plan is <strong>${plans.map((plan) => formatTitle(view, plan)).join(', ')}</strong>.</p>
    ${mayChoose && disclosure('Change plan', cards)}`
}

function planCard(view: View, { name, title = name, access, description, terms }: Offer): Content {
  const fields = html`<input name="plan" type="hidden" value="${name}" />
    ${access === 'approval' && html`<label class="field">How will you use the APIs? <textarea name="note" rows="3" maxlength="1000"></textarea></label>`}
    ${terms !== undefined && html`<label class="check"><input name="terms" type="checkbox" required /> I accept the terms of ${title}</label>`}
    <button class="button">${access === 'approval' ? 'Request' : 'Choose'} ${title}</button>`
  return html`<li class="card">
    <div class="row">
      <h3>${title}</h3>
      ${access === 'approval' && html`<span class="badge">Needs approval</span>`}
    </div>
    ${description !== undefined && markdown(description, 4)}
    ${terms !== undefined && disclosure('Read the terms', markdown(terms, 4))}
    ${formFor(view, 'choose-plan', fields)}
  </li>`
}

function deleteSection(view: View): Content {
  const fields = html`<label class="check">
      <input type="checkbox" required /> I understand that all my keys stop working
    </label>
    <button class="button danger">Delete account</button>`
  return html`<h2>Delete account</h2>
    ${disclosure('Delete your account and its keys', formFor(view, 'delete-account', fields))}`
}

function formFor({ account, base }: View, type: Action['type'], fields: Content): Content {
  return html`<form class="form" method="post" action="${base}account">
    <input name="action" type="hidden" value="${type}" />
    <input name="revision" type="hidden" value="${account.revision}" />
    ${fields}
  </form>`
}

function disclosure(summary: string, content: Content): Content {
  return html`<details class="portal-details">
    <summary>${summary}</summary>
    ${content}
  </details>`
}

function formatTitle({ options }: View, plan: string): string {
  return listOffers(options).find(({ name }) => name === plan)?.title ?? plan
}
