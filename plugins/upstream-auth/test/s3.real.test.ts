// Goal: what a client uploads in signed chunks is what the store keeps. Method: minio-go uploads through a gateway that signs anew, to
// a store that verifies signatures and checksums.
import { execFile } from 'node:child_process'
import { hash, randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { api, targets, testGateway } from 'raftway/testing'
import { temporaryFolder } from '#test/kit/folders.ts'
import { pathOf } from '#test/programs.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { needs } from '#test/skips/needs.ts'
import { secret } from './support.ts'

const directory = temporaryFolder()
const store = sharedServer('s3-versity', ['--dir', directory])

/** The largest is a multipart upload. */
const UPLOADS = [0, 5, 200_000, 6_000_000].flatMap((size) =>
  ['plain', 'checksum'].map((form) => [size, form] as const),
)

test.for(UPLOADS)(
  'an upload of %i bytes arrives unchanged: %s',
  needs('minio-go'),
  async ([size, form], context) => {
    const {
      accessKeyId = '',
      bucket = '',
      region = '',
      secretAccessKey = '',
      url = '',
    } = store.of(context)
    const aws = { service: 's3', region, accessKeyId, secretAccessKey: { secret: 'key' } }
    const plugins = { 'upstream-auth': { aws } }
    const worker = await testGateway({
      definitions: [secret('key', secretAccessKey), api('s3', '/', targets(url), { plugins })],
      clock: Date.now,
    })
    onTestFinished(() => worker.stop())
    const [body, key] = [randomBytes(size), `${form}-${size}`]
    const upload = promisify(execFile)(pathOf('minio-go'), [
      `127.0.0.1:${worker.port}`,
      bucket,
      key,
      form,
    ])
    upload.child.stdin?.end(body)
    await upload
    const stored = await readFile(join(directory, 'buckets', bucket, key))
    expect(hash('sha256', stored)).toBe(hash('sha256', body))
  },
)
