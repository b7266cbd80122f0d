import { appendFile, cp, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { homeOf } from '../../install/recipe.ts'
import { ROOT } from '../../processes/command.ts'
import { OAUTH2_PROXY } from '../../servers/catalog/oauth2-proxy.ts'
import { PEBBLE } from '../../servers/catalog/pebble.ts'
import type { Machine } from './machine.ts'

/**
 * Gives a machine with the package what the guides expect from the internet: a DNS record for `host`, an ACME authority, an identity
 * provider and oauth2-proxy. The machine has its own network, so the ports are fixed. `trust` is the certificate of the authority's API,
 * and `root` the one that signs what it issues.
 */
export async function startOutsideWorld(machine: Machine, host: string) {
  const opt = join(machine.root, 'opt')
  await cp(homeOf(PEBBLE), join(opt, 'pebble'), { recursive: true })
  await cp(homeOf(OAUTH2_PROXY), join(opt, 'login'), { recursive: true })
  await cp(join(ROOT, 'test/servers/catalog/oauth2-proxy-issuer.ts'), join(opt, 'issuer.mts'))
  await appendFile(join(machine.root, 'etc/hosts'), `127.0.0.1 ${host}\n`)
  const [issuer, trust, root] = ['http://127.0.0.1:5556', '/opt/api.crt', '/opt/root.crt']
  const pebble = {
    listenAddress: '127.0.0.1:14000',
    managementListenAddress: '127.0.0.1:15000',
    certificate: trust,
    privateKey: '/opt/api.key',
    httpPort: 80,
    tlsPort: 443,
  }
  await writeFile(join(opt, 'pebble.json'), JSON.stringify({ pebble }))
  await machine.type(`
    ln -s /opt/login/oauth2-proxy /usr/bin/
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble \\
      -addext subjectAltName=IP:127.0.0.1 -keyout /opt/api.key -out ${trust}
    systemd-run --quiet -E PEBBLE_VA_NOSLEEP=1 /opt/pebble/pebble -config /opt/pebble.json
    systemd-run --quiet /usr/lib/raftway/bin/node /opt/issuer.mts /opt/login ${issuer} wiki 'the secret from your provider'
    get() { curl -sf --retry 60 --retry-delay 1 --retry-all-errors "$@"; }
    get --cacert ${trust} -o ${root} https://127.0.0.1:15000/roots/0
    get ${issuer}/.well-known/openid-configuration`)
  return { directory: 'https://127.0.0.1:14000/dir', issuer, trust, root }
}
