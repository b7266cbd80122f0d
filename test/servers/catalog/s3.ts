import { mkdirSync } from 'node:fs'
import { conda } from '../../install/recipe.ts'

import type { Server } from '../server.ts'

const VERSION = '1.73.3'

/** Verifies signatures, and stores each object as a file below `buckets/`. */
export const S3: Server = {
  name: 's3',
  version: VERSION,
  license: 'MIT',
  about: 'the S3 server of rclone, with an empty bucket `test`',
  steps: [conda(`rclone=${VERSION}`)],
  async start({ dir, home, port, processes }) {
    mkdirSync(`${dir}/buckets/test`, { recursive: true })
    const [accessKeyId, secretAccessKey, region] = ['test', 'test-secret', 'us-east-1']
    const options = [
      `--addr=127.0.0.1:${port}`,
      `--auth-key=${accessKeyId},${secretAccessKey}`,
      `--config=${dir}/rclone.conf`,
      `--cache-dir=${dir}/cache`,
    ]
    await processes.serve(`${home}/env/bin/rclone`, ['serve', 's3', ...options, `${dir}/buckets`], {
      ready: port,
    })
    return { url: `http://127.0.0.1:${port}`, accessKeyId, secretAccessKey, region, bucket: 'test' }
  },
}
