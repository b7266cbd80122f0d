import { existsSync, readFileSync, writeFileSync } from 'node:fs'

import type { Server } from '../server.ts'

const VERSION = '3.7.5'

// The modules of etcd contain `replace` directives, which `go install` rejects. They build as dependencies of another module.
// Benchmarks compare with etcd, so it is built with the compiler's optimizations.
const BUILD = `
unset GOFLAGS
go mod init servers/etcd
go get go.etcd.io/etcd/{server,etcdctl,etcdutl}/v3@v${VERSION}
go build -mod=mod -o etcd go.etcd.io/etcd/server/v3
go build -mod=mod -o etcdctl go.etcd.io/etcd/etcdctl/v3
go build -mod=mod -o etcdutl go.etcd.io/etcd/etcdutl/v3`

/** Built from source, because Debian and conda-forge only have version 3.4. */
export const ETCD: Server = {
  name: 'etcd',
  version: VERSION,
  license: 'Apache-2.0',
  about: 'etcd, with one member or `--members 3`',
  steps: [{ using: 'go', script: BUILD }],
  async start({ dir, freePort, home, members: count, port, processes }) {
    const freeUrls = async (count: number, taken: readonly string[]): Promise<string[]> => {
      const urls: string[] = []
      while (urls.length < count) {
        const url = `http://127.0.0.1:${await freePort()}`
        if (!taken.includes(url)) urls.push(url)
      }
      return urls
    }
    // Members store each other's addresses, so the next start must use the same ones.
    const file = `${dir}/peers.json`
    if (!existsSync(file)) writeFileSync(file, JSON.stringify(await freeUrls(count, [])))
    const peers = JSON.parse(readFileSync(file, 'utf8')) as readonly string[]
    const first = `http://127.0.0.1:${port}`
    const urls = [first, ...(await freeUrls(peers.length - 1, peers))]
    const cluster = peers.map((peer, at) => `m${at}=${peer}`).join(',')
    const startMember = async (url: string, at: number) => {
      const args = [
        `--name=m${at}`,
        `--data-dir=${dir}/m${at}`,
        `--initial-cluster=${cluster}`,
        `--listen-client-urls=${url}`,
        `--advertise-client-urls=${url}`,
        `--listen-peer-urls=${peers[at]}`,
        `--initial-advertise-peer-urls=${peers[at]}`,
      ]
      const options = { ready: `${url}/health`, mayEnd: peers.length > 1 }
      return { url, pid: await processes.serve(`${home}/etcd`, args, options) }
    }
    return { url: first, members: await Promise.all(urls.map(startMember)), bin: home }
  },
}
