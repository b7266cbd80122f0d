import { conda } from '../../install/recipe.ts'

import type { Server } from '../server.ts'

const VERSION = '2.0.1'

/** Unsealed and in memory, with KV version 2 at `secret/`. */
export const VAULT: Server = {
  name: 'vault',
  version: VERSION,
  license: 'BUSL-1.1',
  about: 'Vault, in development mode',
  steps: [conda(`vault=${VERSION}`)],
  async start({ home, port, processes }) {
    const [url, bin, token] = [`http://127.0.0.1:${port}`, `${home}/env/bin`, 'test-root']
    const args = [
      'server',
      '-dev',
      '-dev-no-store-token',
      `-dev-root-token-id=${token}`,
      `-dev-listen-address=127.0.0.1:${port}`,
    ]
    await processes.serve(`${bin}/vault`, args, { ready: `${url}/v1/sys/health` })
    // Vault reports itself healthy shortly before the token and `secret/` exist.
    const headers = { 'x-vault-token': token }
    await processes.until(
      'secret/',
      async () => (await fetch(`${url}/v1/secret/config`, { headers })).ok,
    )
    return { url, token, bin }
  },
}
