import { writeFileSync } from 'node:fs'
import { goInstall } from '../../install/recipe.ts'
import { createCertificate, type Server } from '../server.ts'

const VERSION = '2.10.3'
const EXTERNAL_ACCOUNT = {
  id: 'test',
  key: Buffer.from('a key that is only good for tests').toString('base64url'),
}

/** Every domain resolves to 127.0.0.1. */
export const PEBBLE: Server = {
  name: 'pebble',
  version: VERSION,
  license: 'MPL-2.0',
  about: 'Pebble, an ACME server',
  system: ['openssl'],
  steps: [
    goInstall(`github.com/letsencrypt/pebble/v2/cmd/{pebble,pebble-challtestsrv}@v${VERSION}`),
  ],
  async start(launch) {
    const { dir, freePort, home, port, processes } = launch
    const [management, httpPort, tlsPort, dns, dnsManagement] = await Promise.all([
      freePort(),
      freePort(),
      freePort(),
      freePort(),
      freePort(),
    ])
    await createCertificate(launch)
    const trust = `${dir}/certificate.pem`
    const pebble = {
      listenAddress: `127.0.0.1:${port}`,
      managementListenAddress: `127.0.0.1:${management}`,
      certificate: trust,
      privateKey: `${dir}/key.pem`,
      httpPort,
      tlsPort,
      retryAfter: { authz: 1, order: 1 },
      // Given several profiles, Pebble picks one at random.
      profiles: { default: { description: '90 days', validityPeriod: 90 * 86_400 } },
      externalAccountMACKeys: { [EXTERNAL_ACCOUNT.id]: EXTERNAL_ACCOUNT.key },
    }
    writeFileSync(`${dir}/pebble.json`, JSON.stringify({ pebble }))
    const dnsServer = `-dnsserver=127.0.0.1:${dns}`
    const disabled = ['-defaultIPv6=', '-http01=', '-https01=', '-tlsalpn01=', '-doh=']
    await processes.serve(
      `${home}/pebble-challtestsrv`,
      [dnsServer, `-management=127.0.0.1:${dnsManagement}`, ...disabled],
      { ready: dnsManagement },
    )
    await processes.serve(`${home}/pebble`, [`-config=${dir}/pebble.json`, dnsServer], {
      ready: port,
      env: { PEBBLE_VA_NOSLEEP: '1' },
    })
    return {
      url: `https://127.0.0.1:${port}/dir`,
      trust,
      rootUrl: `https://127.0.0.1:${management}/roots/0`,
      httpPort,
      tlsPort,
      dnsUrl: `http://127.0.0.1:${dnsManagement}`,
      dnsServer: `127.0.0.1:${dns}`,
      managementUrl: `https://127.0.0.1:${management}`,
      externalAccount: EXTERNAL_ACCOUNT,
    }
  },
}
