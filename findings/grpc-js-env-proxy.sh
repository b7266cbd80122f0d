#!/usr/bin/env bash
# With NODE_USE_ENV_PROXY=1, grpc-js connects to `http_proxy`, although `grpc_proxy` names another proxy.
#
# One would guess: `grpc_proxy` takes precedence for gRPC, as getProxyInfo in build/src/http_proxy.js says, and a setting for Node's
# fetch and http does not change that.
# What happens: the CONNECT request arrives at `http_proxy`, and the proxy of `grpc_proxy` sees nothing.
# Why: grpc-js sends CONNECT with `http.request` and no agent. With NODE_USE_ENV_PROXY, Node's global agent sends that to `http_proxy`,
# unless `no_proxy` lists the address of the other proxy.
# Why it matters: an application that sends gRPC to its sidecar, and HTTP to a company's proxy, has its gRPC calls rerouted as soon as
# someone enables the proxy for fetch.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
echo '{"private":true,"type":"module","allowScripts":{"node":true}}' > package.json
npm install --silent --no-audit --no-fund node@26.10.0 @grpc/grpc-js@1.14.7
cat > call.js <<'JS'
import grpc from '@grpc/grpc-js'

const client = new grpc.Client('payments', grpc.credentials.createInsecure())
client.makeUnaryRequest('/a.B/c', Buffer.from, String, '', () => process.exit())
JS
cat > run.js <<'JS'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'

const used = new Set()
const proxies = {}
for (const variable of ['grpc_proxy', 'http_proxy']) {
  const proxy = createServer().on('connect', (_request, socket) => {
    used.add(variable)
    socket.on('error', () => {}).end('HTTP/1.1 403 Forbidden\r\n\r\n')
  })
  await once(proxy.listen(0, '127.0.0.1').unref(), 'listening')
  proxies[variable] = `http://127.0.0.1:${proxy.address().port}`
}

async function findProxy(more) {
  used.clear()
  await once(spawn(process.execPath, ['call.js'], { env: { ...proxies, ...more }, stdio: 'ignore' }), 'exit')
  console.log(`  ${JSON.stringify(more)}: ${[...used]}`)
  return [...used].join('+')
}

console.log('Node 26.10.0 and @grpc/grpc-js 1.14.7, the proxy that gets the call if both variables are set:')
const results = [
  await findProxy({}),
  await findProxy({ NODE_USE_ENV_PROXY: '1' }),
  await findProxy({ NODE_USE_ENV_PROXY: '1', no_proxy: '127.0.0.1' }),
]
if (results.join() !== 'grpc_proxy,http_proxy,grpc_proxy') throw new Error('this has changed')
JS
node_modules/.bin/node run.js
