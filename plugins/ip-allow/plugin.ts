import { Networks } from '../../shared/addresses/networks.ts'
import { errorReply, type CompilePlugin } from '../../gateway/plugin.ts'
import type { declaration } from './options.ts'

const NOT_FROM_HERE = errorReply('ACCESS_DENIED.address')

export const compile: CompilePlugin<typeof declaration> = ({ networks }) => {
  const allowed = new Networks(networks)
  return {
    request: ({ exchange }) =>
      allowed.hasText(exchange.clientAddress) ? undefined : NOT_FROM_HERE,
  }
}
