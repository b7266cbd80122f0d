import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'NOT_FOUND.rule': 'no gRPC method has a rule for this path',
  'METHOD_NOT_ALLOWED.rule':
    'the path does not support this method: Allow lists those that it does',
  'UNSUPPORTED_MEDIA_TYPE.encoding':
    'the body must be uncompressed, or use gzip, deflate, br or zstd',
  'UPSTREAM_BAD_RESPONSE.grpc': 'the response of the gRPC service cannot be converted',
  'INTERNAL.transform': 'the route cannot transform the responses of a gRPC service',
})
