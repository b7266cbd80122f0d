import { cookieValue } from '#shared/text/cookies.ts'
import type { StickyOptions } from '#shared/routing/types.ts'
import type { Exchange } from '../../http/exchange.ts'
import { targetToken, type LiveTarget, type LiveUpstream } from '../../upstream/live-upstreams.ts'

/** The target of the client's sticky session. Null if there is none, or if it accepts no requests now. */
export function stuckTarget(
  sticky: StickyOptions,
  live: LiveUpstream,
  request: { readonly exchange: Exchange; readonly nowMs: number },
): LiveTarget | null {
  const token = stickyToken(sticky, request.exchange)
  return token === undefined ? null : targetByToken(live, token, request.nowMs)
}

/** The target with this token. Null if there is none, or if it accepts no requests now. */
function targetByToken(live: LiveUpstream, token: string, nowMs: number): LiveTarget | null {
  const target = live.byToken.get(token)
  return target !== undefined && live.selector.mayChoose(target, nowMs) ? target : null
}

/** The header line that starts a sticky session. Empty if the client already has this one. */
export function targetLine(sticky: StickyOptions, target: LiveTarget, exchange: Exchange): string {
  const token = targetToken(target)
  if (stickyToken(sticky, exchange) === token) return ''
  if (sticky.type === 'header') return `${sticky.name}: ${token}\r\n`
  const secure = exchange.isTls && !sticky.attributes.endsWith('; Secure') ? '; Secure' : ''
  return `Set-Cookie: ${sticky.name}=${token}${sticky.attributes}${secure}\r\n`
}

/** The token of the client's sticky session. Undefined: it sent none. */
export function stickyToken(sticky: StickyOptions, exchange: Exchange): string | undefined {
  if (sticky.type === 'header') return exchange.header(sticky.name.toLowerCase())
  return cookieValue(exchange.header('cookie'), sticky.name)
}
