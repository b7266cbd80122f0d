import { execFileSync } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import { conda } from '../../install/recipe.ts'

import type { Server } from '../server.ts'

const VERSION = '9.1.0'

/** Always starts empty, even with `--dir`. */
export const VALKEY_CLUSTER: Server = {
  name: 'valkey-cluster',
  version: VERSION,
  license: 'BSD-3-Clause',
  about: 'Valkey Cluster: three primaries, each with a replica',
  steps: [conda(`valkey-server=${VERSION}`)],
  async start({ dir, freePort, home, port, processes }) {
    const bin = `${home}/env/bin`
    const members: { readonly url: string; readonly pid: number }[] = []
    for (let at = 0; at < 6; at++) {
      const own = at === 0 ? port : await freePort()
      const args = [
        ['--bind', '127.0.0.1', '--port', own, '--dir', mkdtempSync(`${dir}/member-`)],
        ['--save', '', '--repl-diskless-sync-delay', 0, '--cluster-enabled', 'yes'],
        ['--cluster-port', await freePort(), '--cluster-node-timeout', 2_000],
      ].flat()
      const pid = await processes.serve(`${bin}/valkey-server`, args, { ready: own, mayEnd: true })
      members.push({ url: `redis://127.0.0.1:${own}`, pid })
    }
    const addresses = members.map(({ url }) => new URL(url).host)
    const create = ['--cluster', 'create', ...addresses, '--cluster-replicas', 1, '--cluster-yes']
    await processes.run(`${bin}/valkey-cli`, create)
    await processes.until('the cluster', async () => members.every(({ url }) => isReady(bin, url)))
    return { url: `redis://127.0.0.1:${port}`, members, bin }
  },
}

/** A replica cannot take over until it has synchronized with its primary. */
function isReady(bin: string, url: string): boolean {
  const input = 'CLUSTER INFO\nINFO replication\n'
  const state = execFileSync(`${bin}/valkey-cli`, ['-u', url], { input, encoding: 'utf8' })
  return state.includes('cluster_state:ok') && /state=online|master_link_status:up/.test(state)
}
