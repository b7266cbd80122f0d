import {
  errorReply,
  withHeaders,
  withRetryAfter,
  type Check,
  type PluginServices,
  type Setup,
} from 'raftway/plugin'
import { ownError } from './error-messages.ts'
import type { BrownoutOptions } from './options.ts'
import type plugin from './plugin.ts'

const USUAL = errorReply('SCHEDULED_BROWNOUT')

export const setup: Setup<typeof plugin> = (options, host) => ({
  request: brownout(options, host),
})

/** Refuses all requests during a period: 410 SCHEDULED_BROWNOUT, with `Cache-Control: no-store`. */
function brownout(
  { periods, retryAfter = true }: BrownoutOptions,
  { epochMs }: Pick<PluginServices, 'epochMs'>,
): Check {
  const compiled = periods.map(({ from, until, message }) => {
    const reply = message === undefined ? USUAL : ownError('SCHEDULED_BROWNOUT.own', { message })
    return {
      fromMs: Date.parse(from),
      untilMs: Date.parse(until),
      reply: withHeaders(reply, { 'Cache-Control': 'no-store' }),
    }
  })
  return () => {
    const nowMs = epochMs()
    const found = compiled.find(({ fromMs, untilMs }) => fromMs <= nowMs && nowMs < untilMs)
    return found === undefined || !retryAfter
      ? found?.reply
      : withRetryAfter(found.reply, found.untilMs - nowMs)
  }
}
