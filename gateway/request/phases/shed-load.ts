import { errorReply, type Reply } from '../../http/reply.ts'
import type { RequestContext } from '../context.ts'
import type { SharedServices } from './plugin.ts'

const OVERLOADED = errorReply('OVERLOADED.late')

/** Refuses a share of the requests while the worker is overloaded, by the priority of the caller's Plans: 503 OVERLOADED. */
export function shedLoad(
  context: RequestContext,
  { shedding, random, metrics }: Pick<SharedServices, 'shedding' | 'random' | 'metrics'>,
): Reply | undefined {
  if (shedding === null || shedding.share === 0) return undefined
  const priority = context.access.entitlements?.priority ?? 0
  if (!shedding.sheds(priority, random.next() / 0x1_0000_0000)) return undefined
  metrics.count('shed')
  return OVERLOADED
}
