import type { declaration, RefererAllowOptions } from './options.ts'
import { errorReply, Referers, type Check, type CompilePlugin } from '../../gateway/plugin.ts'

const NOT_FROM_THERE = errorReply('ACCESS_DENIED.page')

export const compile: CompilePlugin<typeof declaration> = (options) => ({
  request: refererAllow(options),
})

/** Allows only requests from certain pages. */
function refererAllow({ referers, missing }: RefererAllowOptions): Check {
  const allowed = new Referers(referers)
  const withNone = missing === 'allow' ? undefined : NOT_FROM_THERE
  return ({ exchange }) => {
    const referer = exchange.header('referer')
    const origin = exchange.header('origin')
    if (referer === undefined && origin === undefined) return withNone
    return allowed.has(referer, origin) ? undefined : NOT_FROM_THERE
  }
}
