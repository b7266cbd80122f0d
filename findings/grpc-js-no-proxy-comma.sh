#!/usr/bin/env bash
# grpc-js uses no proxy at all if `no_proxy` ends with a comma.
#
# One would guess: `no_proxy=localhost,` exempts localhost and nothing else, as it does in curl, in Node's fetch and in grpcio.
# What happens: a call to `payments` bypasses `http_proxy`. So does one with `no_proxy=ments`.
# Why: build/src/http_proxy.js splits the list at commas, and tests `serverHost.endsWith(host)`. Every host ends with the empty entry,
# and an entry need not begin at a dot.
# Why it matters: `export no_proxy="localhost,$no_proxy"` leaves such a comma if the variable was empty. An application's HTTP calls
# then go through its sidecar, while its gRPC calls fail to resolve the name, or reach a host of that name directly.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
echo '{"private":true,"type":"module"}' > package.json
npm install --silent --no-audit --no-fund --ignore-scripts @grpc/grpc-js@1.14.7
cat > run.js <<'JS'
import { once } from 'node:events'
import { createServer } from 'node:http'
import grpc from '@grpc/grpc-js'

async function usesProxy(noProxy) {
  let isUsed = false
  const proxy = createServer().on('connect', (_request, socket) => {
    isUsed = true
    socket.on('error', () => {}).end('HTTP/1.1 403 Forbidden\r\n\r\n')
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  process.env.http_proxy = `http://127.0.0.1:${proxy.address().port}`
  process.env.no_proxy = noProxy
  const client = new grpc.Client('payments', grpc.credentials.createInsecure())
  const options = { deadline: Date.now() + 10_000 }
  await new Promise((resolve) => client.makeUnaryRequest('/a.B/c', Buffer.from, String, '', options, resolve))
  client.close()
  proxy.close()
  console.log(`  no_proxy=${noProxy}: ${isUsed ? 'through the proxy' : 'direct'}`)
  return isUsed
}

console.log('@grpc/grpc-js 1.14.7, a call to `payments` with http_proxy:')
const results = [await usesProxy('localhost'), await usesProxy('localhost,'), await usesProxy('ments')]
if (results.join() !== 'true,false,false') throw new Error('this has changed')
JS
env -i "$(command -v node)" run.js
