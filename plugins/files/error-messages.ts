import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'NOT_FOUND.file': 'no file has this path',
  'METHOD_NOT_ALLOWED.file': 'a file can only be read, with GET or HEAD',
})
