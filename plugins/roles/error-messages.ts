import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'ACCESS_DENIED.roles': 'the caller lacks the required roles',
})
