import type { Reply } from 'raftway/plugin'
import { describeDuration } from '#shared/text/duration.ts'
import { toMilliseconds } from 'raftway/plugin'
import type { Account, Action, Result } from '../contracts.ts'
import { KEY_DEFAULTS, listOffers, type Offer } from '../settings.ts'
import { listTokenUrls } from './catalog.ts'
import { renderCode } from './code-block.ts'
import { renderFirstRequests } from './first-request.ts'
import { renderAlert, personalPage } from './forms.ts'
import { html, type Content } from './html.ts'
import type { Refusal } from './leader.ts'
import { markdown } from './markdown.ts'
import type { Visit } from './page.ts'
import { renderPlanCard } from './plan-cards.ts'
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
  const { email, isSuspended, keys, pending, plans, missingPlans, revision } = account
  const ended = plans.filter((plan) => missingPlans.includes(plan))
  const hasPlan = listActivePlans(view).length > 0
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
    ${ended.map((plan) => html`<p class="notice warning">Your plan <strong>${formatTitle(view, plan)}</strong> no longer exists.${!hasPlan && ' Your keys do not work until you have another plan.'}</p>`)}
    ${pending !== null && renderRequest(view, pending)} ${!hasPlan && planSection(view)}
    ${(hasPlan || keys.length > 0) && [keySection(view), !isSuspended && keys.some(({ isValid }) => isValid) && requestSection(view), tokenSection(view), usage && usageSection(usage, visit.services.epochMs())]}
    ${hasPlan && planSection(view)} ${revision > 0 && !isSuspended && deleteSection(view)}`
  return personalPage(visit, { title, width: 'medium', body }, refusal)
}

/** The only page that shows a key. */
export function keyPage(visit: View, secret: string): Reply {
  const body = html`<h1>Your API key</h1>
    <p class="notice warning">Copy this key now, and keep it secret. We cannot show it again.</p>
    ${renderCode('Secret key', html`<pre class="secret" id="secret">${secret}</pre>`)}
    ${requestSection(visit, secret)} ${tokenSection(visit, secret)}
    <p class="actions">
      <a class="button" href="${visit.base}account">Go to your account</a>
      <a class="button plain" href="${visit.base}">Browse the APIs</a>
    </p>`
  return personalPage(visit, { title: 'Your API key', width: 'medium', body })
}

function renderRequest(view: View, plan: string): Content {
  const title = html`<strong>${formatTitle(view, plan)}</strong>`
  return view.account.missingPlans.includes(plan)
    ? html`<p class="notice warning">The plan ${title}, which you requested, no longer exists.</p>`
    : html`<p class="notice">
        Your request for the plan ${title} is waiting for approval. We will notify you by mail.
      </p>`
}

function requestSection(view: View, secret?: string): Content {
  const commands = renderFirstRequests(
    view,
    listActivePlans(view),
    secret === undefined ? {} : { secret },
  )
  if (commands.length === 0) return null
  return html`<h2>Send a request</h2>
    <p class="muted">
      ${secret === undefined ? html`Set <code>API_KEY</code> in your shell, and run:` : 'Paste this into a terminal. It contains your key.'}
    </p>
    ${commands}`
}

function tokenSection(view: View, secret?: string): Content {
  const id = view.account.clientId
  return Array.from(
    listTokenUrls(view, listActivePlans(view)),
    ([url, titles]) =>
      html`<h2>Get an access token</h2>
        <p>For ${titles.join(', ')}, exchange your key for a token.</p>
        ${renderTokenSteps(url, { id, secret })}`,
  )
}

function keySection(view: View): Content {
  const { keys } = view.account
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
  const mayCreate = mayGetKeys(view) && keys.filter(({ isValid }) => isValid).length < max
  if (keys.length === 0)
    return html`<h2>API keys</h2>
      <p class="muted">You have no key.</p>
      ${mayCreate && creation}`
  return html`<h2>API keys</h2>
    <ul class="cards keys">
      ${keys.map((key) => keyCard(view, key))}
    </ul>
    ${mayCreate && disclosure('Add a key', creation)}`
}

function keyCard(view: View, key: Account['keys'][number]): Content {
  const { name, lastFour, createdAt, expiresAt, isValid } = key
  const { gracePeriod = KEY_DEFAULTS.gracePeriod } = view.options.keys ?? {}
  const choice = (type: Action['type'], label: string, effect: string): Content =>
    formFor(
      view,
      type,
      html`<input name="key" type="hidden" value="${name}" />
        <p>${effect}</p>
        <button class="button ${type === 'revoke-key' ? 'danger' : 'plain'}">${label}</button>`,
    )
  const state = formatState(view, key)
  const grace = describeDuration(gracePeriod).replace(' ', ' more ')
  const choices = [
    mayGetKeys(view) && [
      isValid &&
        toMilliseconds(gracePeriod) > 0 &&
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
      <span class="badge ${state === 'Active' ? 'good' : 'warning'}">${state}</span>
    </div>
    <div class="meta">
      ${lastFour !== null && html`<p>Ends in <code>${lastFour}</code></p>`}
      ${createdAt !== null && html`<p>Created ${renderTime(createdAt)}</p>`}
      <p>${expiresAt === null ? 'Does not expire' : html`Valid until ${renderTime(expiresAt)}`}</p>
    </div>
    ${disclosure('Manage', choices)}
  </li>`
}

/** A valid key works only while its account has a Plan and is not suspended. */
function formatState(view: View, { isValid }: Account['keys'][number]): string {
  if (!isValid) return 'Not valid'
  if (view.account.isSuspended) return 'Suspended'
  return view.account.plans.length > 0 && listActivePlans(view).length === 0 ? 'No plan' : 'Active'
}

function planSection(view: View): Content {
  const { missingPlans, mayChoosePlan, isSuspended, revision } = view.account
  const plans = listActivePlans(view)
  const listed = listOffers(view.options)
  const offers = listed.filter(
    ({ name, access }) =>
      access !== 'hidden' && !plans.includes(name) && !missingPlans.includes(name),
  )
  const cards = html`<ul class="cards">
    ${offers.map((offer) => renderPlanCard(view, offer, { footer: choiceForm(view, offer) }))}
  </ul>`
  const mayChoose = mayChoosePlan && !isSuspended && offers.length > 0
  if (plans.length === 0)
    return html`<h2>${revision === 0 ? 'Plans' : 'Choose a plan'}</h2>
      ${mayChoose ? cards : html`<p>No plan is available. Contact the operators of this portal.</p>`}`
  const current = plans.map(
    (name): Offer => listed.find((each) => each.name === name) ?? { name, access: 'hidden' },
  )
  return html`<h2>Plan</h2>
    <ul class="cards">
      ${current.map((offer) => renderPlanCard(view, offer, { badge: 'Your plan' }))}
    </ul>
    ${mayChoose && disclosure('Change plan', cards)}`
}

function choiceForm(view: View, { name, title = name, access, terms }: Offer): Content {
  const fields = html`<input name="plan" type="hidden" value="${name}" />
    ${access === 'approval' && html`<label class="field">How will you use the APIs? <textarea name="note" rows="2" maxlength="1000"></textarea></label>`}
    ${terms !== undefined && html`<label class="check"><input name="terms" type="checkbox" required /> I accept the terms of ${title}</label>`}
    <button class="button">${access === 'approval' ? 'Request' : 'Choose'} ${title}</button>`
  return [
    terms !== undefined && disclosure('Read the terms', markdown(terms, 4)),
    formFor(view, 'choose-plan', fields),
  ]
}

function listActivePlans({ account: { plans, missingPlans } }: View): readonly string[] {
  return plans.filter((plan) => !missingPlans.includes(plan))
}

function mayGetKeys(view: View): boolean {
  return !view.account.isSuspended && listActivePlans(view).length > 0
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
  return html`<details>
    <summary>${summary}</summary>
    ${content}
  </details>`
}

function formatTitle({ options }: View, plan: string): string {
  return listOffers(options).find(({ name }) => name === plan)?.title ?? plan
}
