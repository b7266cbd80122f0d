import { mkdirSync } from 'node:fs'
import { goInstall } from '../../install/recipe.ts'

import type { Server } from '../server.ts'

const VERSION = '1.8.0'

/** Like `s3`, but closer to Amazon S3: it also verifies checksums and regions. It takes minutes to build. */
export const S3_VERSITY: Server = {
  name: 's3-versity',
  version: VERSION,
  license: 'Apache-2.0',
  about: 'Versity S3 Gateway, with an empty bucket `test`',
  steps: [goInstall(`github.com/versity/versitygw/cmd/versitygw@v${VERSION}`)],
  async start({ dir, home, port, processes }) {
    mkdirSync(`${dir}/buckets/test`, { recursive: true })
    const [accessKeyId, secretAccessKey, region] = ['test', 'test-secret', 'us-east-1']
    const options = [
      `--access=${accessKeyId}`,
      `--secret=${secretAccessKey}`,
      `--region=${region}`,
      `--port=127.0.0.1:${port}`,
    ]
    await processes.serve(`${home}/versitygw`, [...options, 'posix', `${dir}/buckets`], {
      ready: port,
    })
    return { url: `http://127.0.0.1:${port}`, accessKeyId, secretAccessKey, region, bucket: 'test' }
  },
}
