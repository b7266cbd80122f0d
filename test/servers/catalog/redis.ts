import { conda } from '../../install/recipe.ts'

import type { Server } from '../server.ts'

const VERSION = '8.8.0'

/** One server without a password. */
export const REDIS: Server = {
  name: 'redis',
  version: VERSION,
  license: 'AGPL-3.0',
  about: 'Redis',
  steps: [conda(`redis-server=${VERSION}`)],
  async start({ dir, home, port, processes }) {
    const args = ['--bind', '127.0.0.1', '--port', port, '--dir', dir]
    await processes.serve(`${home}/env/bin/redis-server`, args, { ready: port })
    return { url: `redis://127.0.0.1:${port}` }
  },
}
