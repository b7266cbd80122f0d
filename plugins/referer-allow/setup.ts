import { Referers } from 'raftway/callers'
import { withReason, type Check, type Setup } from 'raftway/plugin'
import { ownError } from './error-messages.ts'
import type { RefererAllowOptions } from './options.ts'
import type plugin from './plugin.ts'

const NOT_FROM_THERE = withReason(
  ownError('ACCESS_DENIED.page'),
  'neither Referer nor Origin matches referer-allow',
)
const NO_PAGE = withReason(
  NOT_FROM_THERE,
  'the request has neither Referer nor Origin, which referer-allow requires',
)

export const setup: Setup<typeof plugin> = (options) => ({
  request: refererAllow(options),
})

/** Allows only requests from certain pages. */
function refererAllow({ referers, missing }: RefererAllowOptions): Check {
  const allowed = new Referers(referers)
  const withNone = missing === 'allow' ? undefined : NO_PAGE
  return ({ exchange }) => {
    const referer = exchange.header('referer')
    const origin = exchange.header('origin')
    if (referer === undefined && origin === undefined) return withNone
    return allowed.has(referer, origin) ? undefined : NOT_FROM_THERE
  }
}
