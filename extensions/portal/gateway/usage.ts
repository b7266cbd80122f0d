import type { Usage } from '../contracts.ts'
import { html, type Content } from './html.ts'

const DAY_MS = 86_400_000
/** The leader counts 30 times 24 hours, which touch 31 dates. */
const DATES = 31

type Traffic = NonNullable<Usage['traffic']>

/** Shows the quotas, the requests and the recent errors of a developer. */
export function usageSection({ quotas, traffic }: Usage, nowMs: number): Content {
  return html`<h2>Usage</h2>
    ${
      quotas.length > 0 &&
      html`<ul class="cards">
        ${quotas.map(quotaCard)}
      </ul>`
    }
    ${
      traffic === null
        ? html`<p class="muted">Statistics of your requests are not available.</p>`
        : [renderChart(traffic, nowMs), errorTable(traffic)]
    }`
}

/** Shows an ISO 8601 time to the minute, in UTC. */
export function renderTime(time: string): Content {
  const text = new Date(time).toISOString().slice(0, 16).replace('T', ' ')
  return html`<time datetime="${time}">${text} UTC</time>`
}

function quotaCard({ name, key, currency, limit, used, endsAt }: Usage['quotas'][number]): Content {
  const format = (amount: number): string => `${formatNumber(amount)} ${currency ?? ''}`.trim()
  const title = `${currency ? 'Budget' : 'Quota'} ${name}${key === null ? '' : ` of key ${key}`}`
  return html`<li class="card">
    <h3>${title}</h3>
    <progress class="quota" aria-label="${title}" value="${used}" max="${limit}"></progress>
    <p>
      <strong>${format(Math.max(0, limit - used))} left</strong> of ${format(limit)}<br />
      ${endsAt !== null && html`<span class="muted">Renews ${renderTime(endsAt)}</span>`}
    </p>
  </li>`
}

function renderChart({ days, isPartial }: Traffic, nowMs: number): Content {
  const dates = Array.from({ length: DATES }, (_, at) =>
    new Date(nowMs - (DATES - 1 - at) * DAY_MS).toISOString().slice(0, 10),
  )
  const total = days.reduce((sum, { requests }) => sum + requests, 0)
  const warning =
    isPartial && html`<p class="muted">Some statistics are not available right now.</p>`
  if (total === 0)
    return warning || html`<p class="muted">You have sent no requests in the last 30 days.</p>`
  const most = Math.max(...days.map(({ requests }) => requests))
  const bars = days.map(({ day, requests }) => {
    const height = Math.ceil((100 * requests) / most)
    return html`<rect
      x="${10 * dates.indexOf(day)}"
      y="${100 - height}"
      width="8"
      height="${height}"
    >
      <title>${day}: ${formatNumber(requests)}</title>
    </rect>`
  })
  const label = `Requests per day: ${days.map(({ day, requests }) => `${requests} on ${day}`).join(', ')}`
  return html`<div class="card">
    <h3>${formatNumber(total)} ${total === 1 ? 'request' : 'requests'} in the last 30 days</h3>
    <svg
      class="days"
      role="img"
      aria-label="${label}"
      viewBox="0 0 ${10 * DATES} 100"
      preserveAspectRatio="none"
    >
      ${bars}
    </svg>
    <div class="row muted"><span>${dates[0]}</span><span>Today</span></div>
    ${warning}
  </div>`
}

function errorTable({ errors }: Traffic): Content {
  if (errors.length === 0) return null
  const rows = errors.map(
    ({ time, method, path, status, code, requestId }) =>
      html`<tr>
        <td>${status} ${code}</td>
        <td><code>${method} ${path}</code></td>
        <td>${renderTime(time)}</td>
        <td><code>${requestId}</code></td>
      </tr>`,
  )
  return html`<h3 id="errors">Recent errors</h3>
    <div class="scroll" role="region" aria-labelledby="errors" tabindex="0">
      <table>
        <tr>
          ${['Response', 'Request', 'Time', 'Request ID'].map((title) => html`<th scope="col">${title}</th>`)}
        </tr>
        ${rows}
      </table>
    </div>`
}

/** Formats an amount with separators of thousands. */
export function formatNumber(count: number): string {
  return count.toLocaleString('en-US', { maximumFractionDigits: 6 })
}
