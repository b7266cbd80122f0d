import type { Served } from '../served.ts'

const UNREGISTERED =
  "UNAUTHENTICATED:Method doesn't allow unregistered callers (callers without established identity). Please use API Key or " +
  'other form of API consumer identity to call this API.'

const UNAVAILABLE = 'upstream connect error or disconnect/reset before headers'

/** `errors` for an API whose clients expect the errors of Google's gateway. */
export function googleErrors(): object {
  return {
    templates: { json: '{"message":{{message}},"code":{{status}}}' },
    statuses: {
      API_KEY_INVALID: 400,
      API_KEY_EXPIRED: 400,
      UPSTREAM_UNREACHABLE: 503,
      UPSTREAM_BAD_RESPONSE: 503,
    },
    messages: {
      API_KEY_MISSING: UNREGISTERED,
      API_KEY_INVALID: 'INVALID_ARGUMENT:API key not valid. Please pass a valid API key.',
      API_KEY_EXPIRED: 'INVALID_ARGUMENT:API key expired. Please renew the API key.',
      TOKEN_MISSING: 'Jwt is missing',
      TOKEN_INVALID: 'Jwt verification fails',
      TOKEN_EXPIRED: 'Jwt is expired',
      UPSTREAM_UNREACHABLE: UNAVAILABLE,
      UPSTREAM_BAD_RESPONSE: UNAVAILABLE,
      UPSTREAM_TIMEOUT: 'upstream request timeout',
    },
  }
}

/** A route for each path that answers all other methods with 405. */
export function wrongMethods(served: readonly Served[]): readonly Served[] {
  const paths = new Map(served.map((route) => [route.path.shape, route]))
  for (const { method, path } of served) if (method === null) paths.delete(path.shape)
  return [...paths.values()].map(({ path }): Served => {
    const message = `The current request is matched to the defined url template "${path.path}" but its http method is not allowed`
    const reply = {
      status: 405,
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ message, code: 405 }),
    }
    return { path, method: null, upstream: null, plugins: { reply } }
  })
}
