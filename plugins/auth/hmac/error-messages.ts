import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'OVERLOADED.nonces': 'too many signatures with a nonce are being tracked',
  'CREDENTIALS_MISSING.signature': 'the request is not signed',
  'CREDENTIALS_INVALID.signature': 'the signature is invalid',
  'CREDENTIALS_INVALID.malformed-signature':
    'the signature is malformed, or covers a missing component',
  'CREDENTIALS_INVALID.not-covered': ({ component }: { readonly component: string }) =>
    `the signature does not cover ${component}`,
  'CREDENTIALS_INVALID.stale': 'the signature is too old, or from the future',
  'CREDENTIALS_INVALID.undated': 'the signature does not cover its creation time',
  'CREDENTIALS_INVALID.no-nonce': 'the signature has no nonce',
  'CREDENTIALS_INVALID.used-nonce': 'the nonce of the signature was used before',
  'CREDENTIALS_INVALID.no-digest': 'the body is not signed: a digest of it must be covered',
  'CREDENTIALS_INVALID.other-body': 'the body does not match its signed digest',
  'PLUGIN_UNUSABLE.consumer-secret': 'the secret of the caller cannot be decrypted',
})
