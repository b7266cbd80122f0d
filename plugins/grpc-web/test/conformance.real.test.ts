// Goal: the gRPC-Web cases of connectrpc/conformance pass. Method: the suite's runner and client, a gateway, and the suite's grpc-go
// server, which then accepts only gRPC.
import { execFile } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

/** The grpc-go server has no other codec or compression, and no TLS. */
const FEATURES = {
  versions: ['HTTP_VERSION_1', 'HTTP_VERSION_2'],
  protocols: ['PROTOCOL_GRPC_WEB'],
  codecs: ['CODEC_PROTO'],
  compressions: ['COMPRESSION_IDENTITY', 'COMPRESSION_GZIP'],
  supportsTls: false,
  supportsHalfDuplexBidiOverHttp1: true,
}

/**
 * For a wrong number of request messages, grpc-go sends INTERNAL instead of UNIMPLEMENTED. The suite lists these cases as known
 * failures of that server. The run fails if one of them passes.
 */
const FAILING_IN_TARGET = ['unary', 'server-stream'].flatMap((type) => [
  `**/${type}/multiple-requests`,
  `**/${type}/no-request`,
])

test('the gRPC-Web cases pass', needs('connect-conformance', 'connect-grpc-server'), async () => {
  const folder = temporaryFolder()
  const config = join(folder, 'config.yaml')
  await writeFile(config, JSON.stringify({ features: FEATURES }))
  const { stdout } = await promisify(execFile)(pathOf('connect-conformance'), [
    '--mode=server',
    `--conf=${config}`,
    ...FAILING_IN_TARGET.map((pattern) => `--known-failing=${pattern}`),
    '--',
    process.execPath,
    join(import.meta.dirname, 'conformance-server.ts'),
  ]).catch((error: Error & { readonly stdout: string }) => ({
    stdout: error.stdout + error.message,
  }))
  expect(stdout).toContain('Total cases: 368\n360 passed, 0 failed')
})
