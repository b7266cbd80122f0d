import type * as OAuth from 'oauth4webapi'

type RequestOptions = OAuth.HttpRequestOptions<'GET' | 'POST', URLSearchParams | undefined>

/** Sends a request to an authorization server. Rejects if there is no complete response. */
export type OAuthTransport = (request: {
  readonly url: string
  readonly method: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string
}) => Promise<{
  readonly status: number
  readonly headers: [string, string][]
  readonly text: string
}>

/** oauth4webapi, and the options that make it send its requests through a transport. */
export type OAuthClient = {
  readonly oauth: typeof OAuth
  readonly options: RequestOptions & Required<Pick<RequestOptions, typeof OAuth.customFetch>>
}

/** Loads oauth4webapi. Plain HTTP is allowed: operators may configure it, and callers check the URLs in metadata. */
export async function oauthClient(transport: OAuthTransport): Promise<OAuthClient> {
  const oauth = await import('oauth4webapi')
  const options: OAuthClient['options'] = {
    headers: { 'user-agent': 'raftway' },
    [oauth.allowInsecureRequests]: true,
    [oauth.customFetch]: async (url, { method, headers, body }) => {
      const response = await transport({
        url,
        method,
        headers,
        ...(body && { body: body.toString() }),
      })
      return new Response(response.text === '' ? null : response.text, response)
    },
  }
  return { oauth, options }
}

/** Authenticates a client at the server (RFC 6749 2.3.1). Without a secret, it is a public client. */
export function clientAuthentication(
  oauth: typeof OAuth,
  secret: string | null,
  method: 'basic' | 'basic-unencoded' | 'post' = 'basic',
): OAuth.ClientAuth {
  if (secret === null) return oauth.None()
  if (method === 'post') return oauth.ClientSecretPost(secret)
  // `ClientSecretBasic` also escapes `-`, `_` and `.`, and many servers do not decode them.
  return (_server, { client_id: id }, _body, headers) => {
    const escaped = [id, secret].map((each) =>
      method === 'basic' ? new URLSearchParams({ '': each }).toString().slice(1) : each,
    )
    headers.set('authorization', `Basic ${Buffer.from(escaped.join(':')).toString('base64')}`)
  }
}
