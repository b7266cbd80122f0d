import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'CREDENTIALS_INVALID.several': 'the credentials belong to different consumers',
  'CREDENTIALS_INVALID.consumer-and-none': 'only some of the credentials belong to a consumer',
  'CREDENTIALS_INVALID.subject': 'the tokens differ in issuer or subject',
  'CREDENTIALS_INVALID.other-claim': ({ claim }: { readonly claim: string }) =>
    `the tokens differ in the claim ${claim}, or one has none`,
  'PLUGIN_UNUSABLE.anonymous': 'the consumer for anonymous callers does not exist',
})
