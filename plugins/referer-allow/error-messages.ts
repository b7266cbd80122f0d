import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'ACCESS_DENIED.page': 'requests from this page are not permitted here',
})
