// The "server under test" of connectrpc/conformance: a gateway with `grpc-web`, in front of the suite's grpc-go server.
// Both sides exchange one Protocol Buffers message on standard input and output, after its length in four bytes.
import '#test/kit/loaded.ts'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Readable } from 'node:stream'
import { api, targets, testGateway } from 'raftway/testing'
import { pathOf } from '#test/programs.ts'

/** ServerCompatRequest { protocol: PROTOCOL_GRPC, http_version: HTTP_VERSION_2 }. Later fields replace earlier ones. */
const NATIVE_GRPC = Buffer.from([0x08, 2, 0x10, 2])
const HOST = '127.0.0.1'

const server = spawn(pathOf('connect-grpc-server'), ['-bind', HOST], {
  stdio: ['pipe', 'pipe', 'inherit'],
})
process.on('exit', () => server.kill('SIGKILL'))
process.on('SIGTERM', () => process.exit(0))
server.stdin.end(withLength(Buffer.concat([await read(process.stdin), NATIVE_GRPC])))

// ServerCompatResponse { host = 1, port = 2 }. The port is a varint at its end.
const response = await read(server.stdout)
const beforePort = response.subarray(0, HOST.length + 3)
const port = response
  .subarray(beforePort.length)
  .reduce((sum, byte, at) => sum + ((byte & 0x7f) << (7 * at)), 0)
const upstream = { ...targets(`http://${HOST}:${port}`), protocol: 'http2' } as const
const { port: own } = await testGateway({
  definitions: [api('a', '/', upstream, { plugins: { 'grpc-web': {} } })],
  clock: Date.now,
})
const ownPort = Buffer.from([(own & 0x7f) | 0x80, ((own >> 7) & 0x7f) | 0x80, own >> 14])
process.stdout.write(withLength(Buffer.concat([beforePort, ownPort])))

async function read(stream: Readable): Promise<Buffer> {
  let bytes = Buffer.alloc(0)
  while (bytes.length < 4 || bytes.length < 4 + bytes.readUInt32BE(0)) {
    const piece = stream.read() as Buffer | null
    if (piece === null) await once(stream, 'readable')
    else bytes = Buffer.concat([bytes, piece])
  }
  return bytes.subarray(4)
}

function withLength(message: Buffer): Buffer {
  const length = Buffer.alloc(4)
  length.writeUInt32BE(message.length)
  return Buffer.concat([length, message])
}
