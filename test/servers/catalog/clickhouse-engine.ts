import { join } from 'node:path'
import { pip } from '../../install/recipe.ts'

import type { Server } from '../server.ts'

const VERSION = '26.11.1'

/** A stand-in for ClickHouse: SQL, types and error codes are real, the HTTP interface is ours. */
export const CLICKHOUSE_ENGINE: Server = {
  name: 'clickhouse-engine',
  version: VERSION,
  license: 'Apache-2.0',
  about: 'the ClickHouse engine (chDB) behind a small copy of its HTTP interface',
  steps: [pip('--no-deps', `chdb-core==${VERSION}`)],
  async start({ dir, home, port, processes }) {
    const url = `http://127.0.0.1:${port}`
    const args = ['-B', join(import.meta.dirname, 'clickhouse-engine.py'), port, `${dir}/data`]
    await processes.serve(`${home}/env/bin/python`, args, { ready: `${url}/ping` })
    return { url, user: 'default', password: 'test' }
  },
}
