#!/usr/bin/env bash
# A server in Node accepts one connection in each turn of its event loop.
#
# One would guess: when 200 connections wait in the backlog, the server takes them all in its next turn.
# What happens: it needs 200 turns. An idle server does not notice. If each turn has 5 ms of other work, the last client
# waits a second, although the system completed its TCP handshake long ago. Node 18.20 takes them all in one turn.
# Why: `uv__server_io` in libuv (src/unix/stream.c) calls accept once for each event, since version 1.45 (libuv pull
# request 3696).
# Why it matters: a gateway at full load has long turns. Open connections are then served as usual, but a burst of new
# ones waits. It shows as a high p99 in the first seconds of a load test, or after a load balancer has moved its clients.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat > run.cjs <<'JS'
const { execFileSync } = require('node:child_process')
const { createServer } = require('node:net')

const CLIENTS = 200
const turnsWithAccept = new Set()
let turn = 0
let accepted = 0
const server = createServer(() => {
  turnsWithAccept.add(turn)
  if (++accepted < CLIENTS) return
  console.log(`node ${process.version}, libuv ${process.versions.uv}: ${CLIENTS} connections in ${turnsWithAccept.size} turns`)
  process.exit(turnsWithAccept.size === Number(process.argv[2]) ? 0 : 1)
})
server.listen({ port: 0, host: '127.0.0.1', backlog: 1000 }, () => {
  // The event loop stands still until all clients are in the backlog.
  const connect = `for i in $(seq ${CLIENTS}); do exec 3<>/dev/tcp/127.0.0.1/${server.address().port}; done`
  execFileSync('bash', ['-c', connect])
  const next = () => {
    turn++
    setImmediate(next)
  }
  next()
})
JS
for case in '18.20.8 1' '26.10.0 200'; do
  read -r version turns <<<"$case"
  echo '{"private":true,"allowScripts":{"node":true}}' > package.json
  npm install --silent --no-audit --no-fund "node@$version"
  node_modules/.bin/node run.cjs "$turns"
done
