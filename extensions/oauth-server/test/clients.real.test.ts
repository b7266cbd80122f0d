// Goal: OAuth clients get a token and call an API with their default settings, and can read a refusal.
import { execFile } from 'node:child_process'
import { createRequire } from 'node:module'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { CLIENT, SECRET, startIssuer } from './issuer.ts'

test(
  'openid-client discovers an issuer with a path, in both ways',
  needs('openid-client'),
  async () => {
    const oauth = createRequire(pathOf('openid-client'))('openid-client')
    const { issuer, url } = await startIssuer()
    const discover = (algorithm: string, authentication: unknown) =>
      oauth.discovery(new URL(issuer), CLIENT, SECRET, authentication, {
        algorithm,
        execute: [oauth.allowInsecureRequests],
      })
    for (const config of [
      await discover('oidc', undefined),
      await discover('oauth2', oauth.ClientSecretBasic(SECRET)),
    ]) {
      const { access_token: token } = await oauth.clientCredentialsGrant(config)
      const response = await oauth.fetchProtectedResource(
        config,
        token,
        new URL(`${url}/orders`),
        'GET',
      )
      expect(await response.text()).toBe(CLIENT)
      await expect(oauth.clientCredentialsGrant(config, { scope: 'admin' })).rejects.toMatchObject({
        error: 'invalid_scope',
      })
    }
  },
)

const PYTHON = `
import sys
from authlib.integrations.requests_client import OAuth2Session, OAuthError
import oauthlib.oauth2, requests_oauthlib
url, client, secret = sys.argv[1:]
endpoint = url + '/oauth/token'
for method in ['client_secret_basic', 'client_secret_post']:
    session = OAuth2Session(client, secret, token_endpoint=endpoint, grant_type='client_credentials', token_endpoint_auth_method=method)
    first = session.fetch_token()['access_token']
    print(session.get(url + '/orders').text, session.token['access_token'] == first)
    session.token['expires_at'] = 1
    print(session.get(url + '/orders').text, session.token['access_token'] == first)
try:
    OAuth2Session(client, 'wrong').fetch_token(endpoint, grant_type='client_credentials')
except OAuthError as error:
    print(error.error)
session = requests_oauthlib.OAuth2Session(client=oauthlib.oauth2.BackendApplicationClient(client), scope=['orders'])
session.fetch_token(endpoint, client_id=client, client_secret=secret)
print(session.get(url + '/orders').text)`

test(
  'Authlib keeps and renews its token, and requests-oauthlib gets one',
  needs('authlib'),
  async () => {
    const { url } = await startIssuer()
    const env = { AUTHLIB_INSECURE_TRANSPORT: '1', OAUTHLIB_INSECURE_TRANSPORT: '1' }
    const { stdout } = await promisify(execFile)(
      pathOf('authlib'),
      ['-c', PYTHON, url, CLIENT, SECRET],
      { env },
    )
    const session = [`${CLIENT} True`, `${CLIENT} False`]
    expect(stdout.trim().split('\n')).toEqual([...session, ...session, 'invalid_client', CLIENT])
  },
)
