import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'BAD_REQUEST.base64': 'the body is not padded base64, which its Content-Type requires',
  'UPSTREAM_BAD_RESPONSE.no-grpc-status': 'the target ended the call without grpc-status',
  'UPSTREAM_BAD_RESPONSE.partial-message': 'the target ended the call in the middle of a message',
})
