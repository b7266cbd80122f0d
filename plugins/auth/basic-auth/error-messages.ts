import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'OVERLOADED.passwords': 'too many passwords are being checked',
  'CREDENTIALS_MISSING.password': 'user name and password are missing',
  'CREDENTIALS_INVALID.password': 'the user name or password is invalid',
})
