// Goal: OAuth clients get a token and call an API with their default settings, and can read a refusal.
import { execFile } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { auth, ClientCredentialsProvider } from '@modelcontextprotocol/client'
import { ClientCredentialsProvider as OldProvider } from '@modelcontextprotocol/sdk/client/auth-extensions.js'
import { auth as oldAuth } from '@modelcontextprotocol/sdk/client/auth.js'
import { expect, test } from 'vitest'
import { QUICK_JAVA } from '#test/install/recipe.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { CLIENT, SECRET, server, startIssuer } from './issuer.ts'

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

test('the MCP SDKs for TypeScript find the issuer, and log in', async () => {
  const { call, issuer, put, trusting, url } = await startIssuer()
  const serverUrl = `${url}/orders`
  const audiences = [serverUrl]
  await put(
    server(issuer, { plugins: { 'oauth-server': { issuer, audiences } } }),
    trusting('orders', {
      routes: [{ path: '/orders' }, { path: '/.well-known/oauth-protected-resource' }],
      plugins: {
        jwt: { issuers: [issuer], audiences },
        'oauth-resource': { authorizationServers: [issuer] },
      },
    }),
  )
  const options = { clientId: CLIENT, clientSecret: SECRET, expectedIssuer: issuer }
  const [current, old] = [new ClientCredentialsProvider(options), new OldProvider(options)]
  await auth(current, { serverUrl })
  await oldAuth(old, { serverUrl })
  for (const provider of [current, old])
    expect(await call(provider.tokens()?.access_token ?? '')).toBe(CLIENT)
})

const SPRING = `
import org.springframework.security.oauth2.client.endpoint.*;
import org.springframework.security.oauth2.client.registration.*;
import org.springframework.security.oauth2.core.*;
import org.springframework.security.oauth2.jwt.*;
class Main {
  public static void main(String[] args) {
    var issuer = args[0];
    var client = ClientRegistrations.fromIssuerLocation(issuer).clientId(args[1]).clientSecret(args[2])
      .authorizationGrantType(AuthorizationGrantType.CLIENT_CREDENTIALS).build();
    var response = new RestClientClientCredentialsTokenResponseClient().getTokenResponse(new OAuth2ClientCredentialsGrantRequest(client));
    var decoder = NimbusJwtDecoder.withIssuerLocation(issuer).build();
    decoder.setJwtValidator(JwtValidators.createAtJwtValidator().issuer(issuer).audience("https://orders.example").build());
    System.out.print(decoder.decode(response.getAccessToken().getTokenValue()).getSubject());
  }
}`

test(
  'Spring Security discovers the issuer, gets a token, and verifies it',
  needs('spring-security'),
  async () => {
    const { issuer } = await startIssuer()
    const source = join(temporaryFolder(), 'Main.java')
    await writeFile(source, SPRING)
    const options = [...QUICK_JAVA, '-cp', join(pathOf('spring-security'), '*')]
    const { stdout } = await promisify(execFile)(pathOf('java'), [
      ...options,
      source,
      issuer,
      CLIENT,
      SECRET,
    ])
    expect(stdout).toBe(CLIENT)
  },
)
