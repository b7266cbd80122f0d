import { DEFAULT_CURRENCY } from '#shared/schemas/model-counts.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'
import { describeDuration } from '#shared/text/duration.ts'
import type { Offer } from '../settings.ts'
import { html, type Content } from './html.ts'
import { markdown } from './markdown.ts'
import type { Visit } from './page.ts'
import { findPlan, findRules, listPublications } from './publications.ts'
import { formatNumber } from './usage.ts'

/** The fields of a quota or a rate limit that specify its period. */
type Span = Pick<QuotaSpec, 'name' | 'period' | 'every'> & {
  readonly window?: string | undefined
}

/** What limits count, for one and for several. */
const UNITS = {
  requests: ['request', 'requests'],
  tokens: ['token', 'tokens'],
  'input-tokens': ['input token', 'input tokens'],
  'output-tokens': ['output token', 'output tokens'],
  cost: ['of model usage', 'of model usage'],
  'query-cost': ['point of query cost', 'points of query cost'],
} as const

/** Shows a Plan with its limits and its published APIs. It never names an API that the portal does not show. */
export function renderPlanCard(
  visit: Visit,
  { name, title = name, access, description }: Offer,
  { badge, footer }: { readonly badge?: string; readonly footer?: Content } = {},
): Content {
  const label = badge ?? (access === 'approval' ? 'Needs approval' : null)
  return html`<li class="card plan">
    <div class="row">
      <h3>${title}</h3>
      ${label !== null && html`<span class="badge ${badge === undefined ? '' : 'good'}">${label}</span>`}
    </div>
    ${description !== undefined && html`<div class="muted">${markdown(description, 4)}</div>`}
    ${renderFacts(visit, name)} ${footer !== undefined && html`<div class="end">${footer}</div>`}
  </li>`
}

function renderFacts(visit: Visit, name: string): Content {
  const plan = findPlan(visit, name)
  if (plan === undefined) return null
  const publications = listPublications(visit)
  const apis = publications.flatMap(({ name: page, spec }) => {
    const rules = findRules(visit, name, spec.api) ?? []
    if (rules.length === 0) return []
    const isPartial = rules.every(({ routes, methods }) => (routes ?? methods) !== undefined)
    return html`<dd>
      <a href="${visit.base}apis/${page}">${spec.title}</a>
      ${isPartial && html`<span class="muted">(some operations)</span>`}
    </dd>`
  })
  const { currency = DEFAULT_CURRENCY } =
    visit.services.current.table.defaults.definition?.spec ?? {}
  const limits = [...(plan.quotas ?? []), ...(plan.limits ?? [])].flatMap((each) => {
    if (each.limit === undefined) return []
    const titles = (each.only ?? []).map(({ api, routes, methods }) =>
      (routes ?? methods)
        ? undefined
        : publications.find(({ spec }) => spec.api === api)?.spec.title,
    )
    const scope = titles.includes(undefined) ? ['some operations'] : titles
    const notes = [
      each.by === 'key' && 'for each key',
      scope.length > 0 && `for ${scope.join(', ')}`,
      each.models && `with ${each.models.join(', ')}`,
      'onExceeded' in each && each.onExceeded === 'count' && 'included',
    ].filter(Boolean)
    const unit = UNITS[each.count ?? 'requests'][each.limit === 1 ? 0 : 1]
    const text = [
      ...(each.count === 'cost' ? [currency] : []),
      unit,
      formatPeriod(each),
      ...notes,
    ].join(' ')
    return html`<dd><strong>${formatNumber(each.limit)}</strong> ${text}</dd>`
  })
  return html`<dl class="facts">
    <dt>Limits</dt>
    ${limits.length > 0 ? limits : html`<dd>Only those of each API</dd>`}
    ${apis.length > 0 && [html`<dt>APIs</dt>`, apis]}
  </dl>`
}

function formatPeriod({ period, every, window = every }: Span): string {
  if (period !== undefined) return period === 'forever' ? 'in total' : `per ${period}`
  if (window === undefined) return 'at a time'
  return `per ${describeDuration(window).replace(/^1 /, '')}`
}
