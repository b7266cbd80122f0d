#!/usr/bin/env bash
# After a graceful GOAWAY, grpc-js reports REFUSED_STREAM for a call that no server has seen or refused.
#
# One would guess: a GOAWAY whose last stream id is 2^31-1 refuses nothing (RFC 9113 6.8), so no call fails, even without retries.
# What happens: a call that was started, but not yet written when GOAWAY arrives, fails with "Write error: Stream closed with error
# code NGHTTP2_REFUSED_STREAM" if `grpc.enable_retries` is 0. With the default, the client repeats it, and nobody notices.
# Why: Node writes a request in a later turn of the event loop, and nghttp2 starts no stream once it has received GOAWAY. grpc-js takes
# the local error for a refusal (build/src/load-balancing-call.js), and the option also disables the transparent retries of gRFC A6.
# Why it matters: teams disable retries in the client when a sidecar retries for them. They then lose single calls at each reload of a
# proxy, which logs nothing, and the message blames the proxy.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
echo '{"private":true,"type":"module","allowScripts":{"node":true}}' > package.json
npm install --silent --no-audit --no-fund node@26.10.0 @grpc/grpc-js@1.14.7
cat > run.js <<'JS'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import grpc from '@grpc/grpc-js'

const GRACEFUL_GOAWAY = Buffer.from('000008070000000000' + '7fffffff' + '00000000', 'hex')
const same = (bytes) => bytes
const method = { path: '/a.B/c', requestDeserialize: same, responseSerialize: same }
let served = 0
const server = new grpc.Server()
server.addService({ c: method }, { c: ({ request }, respond) => (served++, respond(null, request)) })
const port = await new Promise((resolve) =>
  server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (_error, port) => resolve(port)),
)

// A relay that adds the GOAWAY, and passes on everything else.
let downstream
const relay = createServer((socket) => {
  downstream = socket.on('error', () => {}).setNoDelay()
  socket.pipe(connect(port, '127.0.0.1').on('error', () => {})).pipe(socket)
})
await once(relay.listen(0, '127.0.0.1'), 'listening')

async function callAcrossGoAway(options) {
  const client = new grpc.Client(`127.0.0.1:${relay.address().port}`, grpc.credentials.createInsecure(), options)
  const call = () =>
    new Promise((resolve) =>
      client.makeUnaryRequest(method.path, same, same, Buffer.from('x'), (error) => resolve(error?.message ?? 'OK')),
    )
  await call()
  await new Promise((resolve) => setTimeout(resolve, 100))
  await new Promise(setImmediate)
  served = 0
  downstream.write(GRACEFUL_GOAWAY)
  const result = await call()
  client.close()
  console.log(`  ${JSON.stringify(options)}: ${result}; calls that reached the server: ${served}`)
  return `${result} ${served}`
}

console.log('Node 26.10.0 and @grpc/grpc-js 1.14.7, a call that starts just before GOAWAY is read:')
const results = [await callAcrossGoAway({}), await callAcrossGoAway({ 'grpc.enable_retries': 0 })]
if (results[0] !== 'OK 1' || !results[1].endsWith('NGHTTP2_REFUSED_STREAM 0')) throw new Error('this has changed')
process.exit()
JS
node_modules/.bin/node run.js
