import { Networks } from 'raftway/http'
import { errorReply, withReason, type Setup } from 'raftway/plugin'
import type plugin from './plugin.ts'

const NOT_FROM_HERE = withReason(
  errorReply('ACCESS_DENIED.address'),
  'the address of the client is in the networks of ip-deny',
)

export const setup: Setup<typeof plugin> = ({ networks }) => {
  const denied = new Networks(networks)
  return {
    request: ({ exchange }) => (denied.hasText(exchange.clientAddress) ? NOT_FROM_HERE : undefined),
  }
}
