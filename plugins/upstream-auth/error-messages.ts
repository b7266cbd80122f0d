import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'BAD_REQUEST.signed-payload':
    'a body with this X-Amz-Content-Sha256 cannot be signed again: turn off chunked encoding in the client',
  'BAD_REQUEST.decoded-length':
    'X-Amz-Decoded-Content-Length must be the sum of the sizes of all chunks',
  'BAD_REQUEST.signed-chunk':
    'the body is not aws-chunked: the size of a chunk is malformed or wrong',
  'BAD_REQUEST.last-chunk': 'the aws-chunked body ends before its last chunk',
})
