import { conda } from '../../install/recipe.ts'
import { createCertificate, type Server } from '../server.ts'

const VERSION = '1.30.1'

/** Keeps all mail, and returns it as JSON. */
export const SMTP: Server = {
  name: 'smtp',
  version: VERSION,
  license: 'MIT',
  about: 'Mailpit, an SMTP server',
  system: ['openssl'],
  steps: [conda(`mailpit=${VERSION}`)],
  async start(launch) {
    const { dir, freePort, home, port, processes } = launch
    const http = `127.0.0.1:${await freePort()}`
    await createCertificate(launch)
    const [trust, user, password] = [`${dir}/certificate.pem`, 'test', 'test-secret']
    const args = [
      `--smtp=127.0.0.1:${port}`,
      `--listen=${http}`,
      `--database=${dir}/mail.db`,
      `--smtp-tls-cert=${trust}`,
      `--smtp-tls-key=${dir}/key.pem`,
      '--smtp-disable-rdns',
      '--disable-version-check',
      '--enable-chaos',
    ]
    await processes.serve(`${home}/env/bin/mailpit`, args, {
      ready: port,
      env: { MP_SMTP_AUTH: `${user}:${password}` },
    })
    return {
      url: `smtp://127.0.0.1:${port}`,
      user,
      password,
      trust,
      apiUrl: `http://${http}/api/v1`,
    }
  },
}
