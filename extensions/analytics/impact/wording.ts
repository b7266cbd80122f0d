import type { Effect, Impact } from '../contracts.ts'

/** Consumers and routes in one line. */
const LISTED_MAX = 3

/** Formats a count: `4,120 requests`. */
export function amount(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`
}

/** Describes an effect, for the command line and the console. */
export function describeEffect(effect: Effect): { what: string; where: string; who: string } {
  const {
    requests,
    consumers,
    consumerCount,
    detail,
    occasions,
    routes,
    group,
    services = [],
  } = effect
  const senders = [
    ...(services.length === 0 ? [] : [amount(services.length, 'service')]),
    ...(consumerCount === 0 ? [] : [amount(consumerCount, 'consumer')]),
  ]
  const from = senders.length === 0 ? '' : ` from ${senders.join(' and ')}`
  const counted = services.map((each) => `${each.name} (${each.requests.toLocaleString('en')})`)
  const when = occasions === undefined ? '' : `, on ${amount(occasions, 'occasion')}`
  const place = group === null || group === 'default' ? '' : ` (group ${group})`
  return {
    what: `${amount(requests, 'request')}${from} ${detail}${when}`,
    where: listed(routes) + place,
    who: [...counted, listed(consumers)].filter(Boolean).join(', '),
  }
}

/** Summarizes a preview in one sentence. */
export function describeImpact({ requests, effects, more }: Impact): string {
  if (requests === 0) return 'No requests were recorded in this time, so the impact is unknown.'
  const all = amount(requests, 'recorded request')
  if (effects.length === 0) return `No effect on ${all}.`
  return more === true ? `The largest effects on ${all}:` : `Impact on ${all}:`
}

/** Warns about each API that would move to the public ports, or lose a check. That does not depend on the records. */
export function describeOpened({ opened = [], unprotectedRoutes = [] }: Impact): string[] {
  return [
    ...opened.map(
      ({ api }) =>
        `Without callers, the API ${api} would be open on the public ports of its gateways.`,
    ),
    ...unprotectedRoutes.map(
      ({ api, check, routes }) =>
        `The API ${api} would lose the ${check} check on: ${listed(routes)}`,
    ),
  ]
}

function listed(names: readonly string[]): string {
  return [...names.slice(0, LISTED_MAX), ...(names.length > LISTED_MAX ? ['…'] : [])].join(', ')
}
