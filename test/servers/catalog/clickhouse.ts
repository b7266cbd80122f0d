import { join } from 'node:path'
import { pip } from '../../install/recipe.ts'

import type { Server } from '../server.ts'

const VERSION = '26.11.1'

/** ClickHouse's own HTTP server, from the wheel of chDB. */
export const CLICKHOUSE: Server = {
  name: 'clickhouse',
  version: VERSION,
  license: 'Apache-2.0',
  about: 'ClickHouse with its HTTP interface, from the chDB library',
  steps: [pip('--no-deps', `chdb-core==${VERSION}`)],
  async start({ dir, home, port, processes }) {
    const url = `http://127.0.0.1:${port}`
    const args = ['-B', join(import.meta.dirname, 'clickhouse.py'), port, dir]
    const [user, password] = ['admin', 'test']
    const env = { CLICKHOUSE_USER: user, CLICKHOUSE_PASSWORD: password }
    await processes.serve(`${home}/env/bin/python`, args, { env, ready: `${url}/ping` })
    return { url, user, password }
  },
}
