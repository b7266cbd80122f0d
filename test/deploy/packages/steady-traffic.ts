// A service, and clients that call it through both gateways of docs/operate/production.md. Prints a line for each failure, and its
// totals on SIGTERM. Its argument is a folder with `api.crt`, `server.key` and `laptop.key`. SIGHUP starts the clients. From SIGUSR2
// on, the second key must be refused.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { Agent, request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import { WebSocket, WebSocketServer } from 'ws'

const GATEWAYS = ['10.0.0.4', '10.0.0.5']
const PAUSE_MS = 100
const GOING_AWAY = 1001

const totals = { requests: 0, refusals: 0, echoes: 0, orderlyCloses: 0, failures: 0 }
const read = (name: string): string =>
  readFileSync(join(process.argv[2] ?? '', name), 'utf8').trim()

function fail(what: string): void {
  totals.failures++
  console.log(`failure at ${new Date().toISOString()}: ${what}`)
}

function optionsFor(key: string) {
  const host = 'api.example.com'
  return { ca: read('api.crt'), servername: host, headers: { host, 'x-api-key': read(key) } }
}

async function call(host: string, key: string, agent: Agent, status: number): Promise<void> {
  const options = { ...optionsFor(key), host, agent, method: 'POST' }
  for (;;) {
    try {
      const [response] = await once(request(options).end('ping'), 'response')
      const body = await text(response)
      if (response.statusCode !== status) fail(`${host}: ${response.statusCode} ${body}`)
      else if (status === 200) totals.requests++
      else totals.refusals++
    } catch (error) {
      fail(`${host}: ${String(error)}`)
    }
    await pause(PAUSE_MS)
  }
}

async function chat(host: string): Promise<void> {
  for (;;) {
    const socket = new WebSocket(`wss://${host}/chat`, optionsFor('server.key'))
    socket.on('open', () => socket.send('ping'))
    socket.on('error', () => {})
    socket.on('message', () => {
      totals.echoes++
      setTimeout(() => socket.send('ping'), PAUSE_MS)
    })
    const code = await new Promise((resolve) => socket.on('close', resolve))
    if (code === GOING_AWAY) totals.orderlyCloses++
    else fail(`${host}: a WebSocket was closed with ${String(code)}`)
    await pause(PAUSE_MS)
  }
}

const service = createServer((incoming, response) =>
  incoming.resume().on('end', () => response.end('hello\n')),
)
new WebSocketServer({ server: service }).on('connection', (socket) => {
  socket.on('message', (data) => socket.send(data)).on('error', () => {})
})
await once(service.listen(3000, '10.0.0.9'), 'listening')

// The loops handle their own errors.
process.once('SIGHUP', () => {
  for (const host of GATEWAYS) {
    for (const keepAlive of [true, false])
      void call(host, 'server.key', new Agent({ keepAlive }), 200)
    void chat(host)
  }
})
process.once('SIGUSR2', () => {
  for (const host of GATEWAYS) void call(host, 'laptop.key', new Agent({ keepAlive: true }), 401)
})
process.once('SIGTERM', () => {
  console.log(`totals ${JSON.stringify(totals)}`)
  process.exit(0)
})
console.log('listening')
