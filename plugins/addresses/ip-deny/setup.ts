import { errorReply, withReason, type Setup } from 'raftway/plugin'
import { compileList } from '../address-list.ts'
import type plugin from './plugin.ts'

const NOT_FROM_HERE = withReason(
  errorReply('ACCESS_DENIED.address'),
  'the address of the client is in the networks of ip-deny',
)

export const setup: Setup<typeof plugin> = (options, host) => ({
  request: compileList(options, host, (isListed, country) => {
    if (!isListed) return undefined
    return country === null
      ? NOT_FROM_HERE
      : withReason(NOT_FROM_HERE, `the country of the client is ${country}, which ip-deny lists`)
  }),
})
