import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'METHOD_NOT_ALLOWED.mock': 'the document of this mock does not define this method for the path',
})
