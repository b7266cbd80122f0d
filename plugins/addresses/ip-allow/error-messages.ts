import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the replies of `ip-allow` and `ip-deny`. */
export const ownError = defineErrorMessages({
  'PLUGIN_UNUSABLE.countries': 'the gateway cannot determine the country of the client',
})
