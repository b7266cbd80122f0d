import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'NOT_FOUND.model': ({ name }: { readonly name: string }) =>
    `the model "${name}" is not served here in this format: GET /v1/models lists the names`,
  'NOT_FOUND.model-others': ({ name }: { readonly name: string }) =>
    `the call also names other models (${name}), and no provider here serves all of them: GET /v1/models lists the names`,
  'NOT_FOUND.model-prompt': ({ name }: { readonly name: string }) =>
    `the stored prompt "${name}" is not served here without a model: add "model" to the call`,
  'NOT_FOUND.model-call':
    'the supported endpoints are chat/completions, completions, responses, embeddings, messages and models, directly below the route or its /v1',
  'BAD_REQUEST.model-body': 'the body must be one JSON object with members, not compressed',
  'BAD_REQUEST.model-name': 'the body must have the name of a model in "model"',
  'BAD_REQUEST.model-member': ({ name }: { readonly name: string }) =>
    `the body must have "${name}" at most once, in lower case, and with a value of its type`,
  'BAD_REQUEST.model-others': ({ name }: { readonly name: string }) =>
    `"${name}" is malformed or nested too deeply, or the body names too many models (OTHER_MODELS_MAX)`,
  'BAD_REQUEST.model-method': 'the method of a call cannot be overridden: omit "_method"',
  'BAD_REQUEST.model-state':
    'the call contains ids or reasoning from a provider that does not serve this model, or from several providers: use the earlier model, or start a new conversation',
  'BAD_REQUEST.model-grpc':
    'the tokens of a gRPC call cannot be counted: send the call with Content-Type: application/json',
  'BAD_REQUEST.model-background':
    'the tokens of a background call cannot be counted: omit "background"',
  'UPSTREAM_BAD_RESPONSE.no-events': 'the provider sent no events for a call with "stream": true',
  'UPSTREAM_BAD_RESPONSE.provider-key': 'the provider refused the key of the gateway',
})
