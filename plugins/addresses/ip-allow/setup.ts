import { errorReply, withReason, type Setup } from 'raftway/plugin'
import { compileList } from '../address-list.ts'
import type plugin from './plugin.ts'

const NOT_FROM_HERE = withReason(
  errorReply('ACCESS_DENIED.address'),
  'the address of the client is not in the networks of ip-allow',
)

const THROUGH_GATEWAY = withReason(
  errorReply('ACCESS_DENIED.address'),
  'the request came through a gateway that does not identify its client: add that gateway to --trusted-proxies, or set trustGateways of ip-allow',
)

export const setup: Setup<typeof plugin> = (options, host) => ({
  request: compileList(options, host, (isListed, country, exchange) => {
    if (isListed)
      return exchange.hasBorrowedAddress && options.trustGateways !== true
        ? THROUGH_GATEWAY
        : undefined
    return country === null
      ? NOT_FROM_HERE
      : withReason(
          NOT_FROM_HERE,
          `the country of the client is ${country}, which ip-allow does not list`,
        )
  }),
})
