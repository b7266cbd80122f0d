import type { Reply, RequestContext } from '../../gateway/plugin.ts'
import { parseAcceptEncoding, type Coding } from './accept-encoding.ts'
import { compressWhole } from './codecs.ts'
import { planResponse, type PlanFacts, type PlanRules } from './response-plan.ts'

/** Fixed replies and mocks have the same bytes each time, so each is compressed once. */
const COMPRESSED = new WeakMap<Buffer, Map<Coding, Buffer>>()

/** Returns what the plan for a response depends on, as far as the request says it. */
export function wishesOf({
  exchange,
}: RequestContext): Pick<PlanFacts, 'accepted' | 'ifNoneMatch' | 'isFixed'> {
  const accepted = exchange.header('accept-encoding')
  return {
    accepted: accepted === undefined ? null : parseAcceptEncoding(accepted),
    ifNoneMatch: exchange.header('if-none-match') ?? null,
    isFixed: /\bno-transform\b/i.test(exchange.header('cache-control') ?? ''),
  }
}

/** Compresses a response of the gateway itself. */
export function compressedReply(context: RequestContext, reply: Reply, rules: PlanRules): Reply {
  const { body, lines, status } = reply
  const plan = planResponse({ status, lines, length: body.length, ...wishesOf(context) }, rules)
  if (plan.type === 'decompress') return reply
  if (plan.type === 'keep') return { ...reply, lines: plan.lines }
  const known = COMPRESSED.get(body) ?? new Map<Coding, Buffer>()
  COMPRESSED.set(body, known)
  const compressed = known.get(plan.coding) ?? compressWhole(plan.coding, body)
  known.set(plan.coding, compressed)
  return { ...reply, lines: plan.lines, body: compressed }
}
