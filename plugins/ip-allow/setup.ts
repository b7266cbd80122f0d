import { Networks } from 'raftway/http'
import { errorReply, withReason, type Setup } from 'raftway/plugin'
import type plugin from './plugin.ts'

const NOT_FROM_HERE = withReason(
  errorReply('ACCESS_DENIED.address'),
  'the address of the client is not in the networks of ip-allow',
)

const THROUGH_GATEWAY = withReason(
  errorReply('ACCESS_DENIED.address'),
  'the request came through a gateway that does not identify its client: add that gateway to --trusted-proxies, or set trustGateways of ip-allow',
)

export const setup: Setup<typeof plugin> = ({ networks, trustGateways }) => {
  const allowed = new Networks(networks)
  return {
    request: ({ exchange }) => {
      if (!allowed.hasText(exchange.clientAddress)) return NOT_FROM_HERE
      return exchange.hasBorrowedAddress && trustGateways !== true ? THROUGH_GATEWAY : undefined
    },
  }
}
