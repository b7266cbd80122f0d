import { join } from 'node:path'
import { goInstall } from '../../install/recipe.ts'

import type { Server } from '../server.ts'

const VERSION = '7.15.6'
const CLIENT_ID = 'test-client'
const CLIENT_SECRET = 'a+secret/for:tests'

/** Built from source: conda-forge has 7.15.1, which tolerates a gateway that drops a renewed cookie. */
export const OAUTH2_PROXY: Server = {
  name: 'oauth2-proxy',
  version: VERSION,
  license: 'MIT',
  about: 'oauth2-proxy as a forward-auth service, with oidc-provider as its issuer',
  steps: [
    goInstall(`github.com/oauth2-proxy/oauth2-proxy/v7@v${VERSION}`),
    {
      using: 'npm',
      script: 'npm install --prefix . --silent --no-audit --no-fund oidc-provider@9.16.1',
    },
  ],
  async start({ freePort, home, port, processes }) {
    const [url, issuer] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${await freePort()}`]
    const script = join(import.meta.dirname, 'oauth2-proxy-issuer.ts')
    await processes.serve(process.execPath, [script, home, issuer, CLIENT_ID, CLIENT_SECRET], {
      ready: `${issuer}/.well-known/openid-configuration`,
    })
    const args = [
      `--http-address=127.0.0.1:${port}`,
      '--upstream=static://202',
      '--reverse-proxy',
      '--trusted-proxy-ip=127.0.0.0/8',
      '--provider=oidc',
      `--oidc-issuer-url=${issuer}`,
      `--client-id=${CLIENT_ID}`,
      `--client-secret=${CLIENT_SECRET}`,
      '--code-challenge-method=S256',
      '--email-domain=*',
      '--skip-provider-button',
      '--set-xauthrequest',
      '--cookie-secret=only-good-for-tests-0123456789ab',
      '--cookie-secure=false',
    ]
    await processes.serve(`${home}/oauth2-proxy`, args, { ready: `${url}/ping` })
    return {
      url,
      checkUrl: `${url}/oauth2/auth`,
      issuer,
      clientId: CLIENT_ID,
      clientSecret: CLIENT_SECRET,
    }
  },
}
