import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'CREDENTIALS_MISSING.certificate': 'no client certificate was presented',
  'CREDENTIALS_INVALID.certificate': 'the client certificate is not known',
  'CREDENTIALS_INVALID.authority': 'the client certificate is not from a trusted authority',
  'CREDENTIALS_INVALID.expired-certificate': 'the client certificate has expired',
  'CREDENTIALS_INVALID.malformed-certificate': 'the client certificate is malformed',
})
