import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'LOGIN_FAILED.too-large':
    'the claims of the user do not fit into cookies: request fewer scopes, or set userInfo: false',
})
