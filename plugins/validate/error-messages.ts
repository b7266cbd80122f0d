import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'REQUEST_INVALID.limit':
    'the parameters of the request take too long to validate: send fewer or shorter ones',
  'UNSUPPORTED_MEDIA_TYPE.coding': 'Content-Encoding must be gzip, deflate, br or zstd, or none',
  'UNSUPPORTED_MEDIA_TYPE.unchecked':
    'a body with this Content-Type cannot be validated: send JSON or a form, in UTF-8',
})
