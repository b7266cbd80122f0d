import { conda } from '../../install/recipe.ts'

import type { Server } from '../server.ts'

const VERSION = '1.17.0'

/** Starts without policies. `PUT /v1/policies/NAME` adds one. */
export const OPA: Server = {
  name: 'opa',
  version: VERSION,
  license: 'Apache-2.0',
  about: 'Open Policy Agent',
  steps: [conda(`opa=${VERSION}`)],
  async start({ home, port, processes }) {
    const [url, bin] = [`http://127.0.0.1:${port}`, `${home}/env/bin`]
    const args = ['run', '--server', '--skip-version-check', `--addr=127.0.0.1:${port}`]
    await processes.serve(`${bin}/opa`, args, { ready: `${url}/health` })
    return { url, bin }
  },
}
