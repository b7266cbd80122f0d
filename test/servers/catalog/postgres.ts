import { existsSync, writeFileSync } from 'node:fs'
import { conda } from '../../install/recipe.ts'

import type { Server } from '../server.ts'

const VERSION = '18.6'
const PASSWORD = 'test'

/** Requires a password (SCRAM), and has no TLS. */
export const POSTGRES: Server = {
  name: 'postgres',
  version: VERSION,
  license: 'PostgreSQL',
  about: 'PostgreSQL',
  steps: [conda(`postgresql=${VERSION}`)],
  async start({ dir, home, port, processes }) {
    const [bin, data] = [`${home}/env/bin`, `${dir}/data`]
    if (!existsSync(data)) {
      writeFileSync(`${dir}/password`, PASSWORD)
      const login = ['-U', 'postgres', '-A', 'scram-sha-256', `--pwfile=${dir}/password`]
      const args = ['-D', data, '-E', 'UTF8', '--locale=C.UTF-8', '--no-sync', ...login]
      await processes.run(`${bin}/initdb`, args, { refusesRoot: true })
    }
    const address = ['-h', '127.0.0.1', '-p', port]
    await processes.serve(
      `${bin}/postgres`,
      ['-D', data, ...address, '-c', 'unix_socket_directories='],
      { ready: port, stopSignal: 'SIGINT', refusesRoot: true },
    )
    // PostgreSQL opens its port before it accepts logins.
    await processes.retry(`${bin}/pg_isready`, [...address, '-U', 'postgres'])
    const url = `postgres://postgres:${PASSWORD}@127.0.0.1:${port}/postgres`
    return { url, user: 'postgres', password: PASSWORD }
  },
}
