// Goal: what the plugin `model` costs for a streamed response of 500 events. Method: two gateways on one core take turns with the same
// calls; one has no plugin. `one by one`: the provider sends the next event when the client has the last, like a slow model. `at
// once`: all events arrive in a few reads, which is the cheapest case for plain proxying. BENCH_ROUNDS (default 9) changes the size.
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { chatEvents, messageEvents } from '../test/stand-in.ts'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { BenchGateway } from '#test/bench/gateway/load.ts'

const ROUNDS = Number(process.env['BENCH_ROUNDS'] ?? 9)
const WORDS = Array.from({ length: 500 }, (_, at) => [' the', ' gateway', ' counts'][at % 3] ?? '')
const HEAD =
  'HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n'
const END = '0\r\n\r\n'
const FORMATS = {
  'chat/completions': chatEvents('small', true, WORDS).pieces,
  messages: messageEvents('small', WORDS).pieces,
}
const CALLS = { 'one by one': 30, 'at once': 1_000 }
const BODY = JSON.stringify({
  model: 'small',
  messages: [{ role: 'user', content: 'Which colour has the sky? '.repeat(40) }],
  stream: true,
})

/** The writes of the next response, and the connection of the current one. */
const provider = { writes: [] as readonly Buffer[], sent: 0, socket: null as Socket | null }

function sendNext(): void {
  const next = provider.writes[provider.sent++]
  if (next !== undefined) provider.socket?.write(next)
}

export async function run(): Promise<void> {
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => {})
    socket.on('data', (data: Buffer) => {
      if (data.at(-1) !== '}'.charCodeAt(0)) return
      provider.socket = socket
      provider.sent = 0
      sendNext()
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const model = {
    models: { small: [{ model: 'mini' }] },
    prices: { mini: { input: 1, output: 4 } },
  }
  const gateways = [
    await BenchGateway.open(url, []),
    await BenchGateway.open(url, [], {}, { model }),
  ]
  try {
    for (const [path, events] of Object.entries(FORMATS)) {
      for (const [pace, calls] of Object.entries(CALLS)) {
        provider.writes = writesOf(events, pace)
        const [plainUs = 0, modelUs = 0] = await measure(gateways, path, calls)
        printFigure({
          bench: 'models',
          path,
          events: pace,
          plainUs,
          modelUs,
          ratio: modelUs / plainUs,
        })
      }
    }
  } finally {
    for (const gateway of gateways) await gateway.close()
    server.close()
  }
}

/** Each event is a chunk. The last three come together: the client does not get the one with the usage. */
function writesOf(events: readonly string[], pace: string): readonly Buffer[] {
  const chunks = events.map((event) => `${Buffer.byteLength(event).toString(16)}\r\n${event}\r\n`)
  const all = [HEAD + chunks[0], ...chunks.slice(1, -3), chunks.slice(-3).join('') + END]
  return (pace === 'at once' ? [all.join('')] : all).map((text) => Buffer.from(text))
}

/** The median processor time of a call in each gateway, in microseconds. */
async function measure(
  gateways: readonly BenchGateway[],
  path: string,
  calls: number,
): Promise<readonly number[]> {
  const costsUs = gateways.map((): number[] => [])
  // The first rounds warm up.
  for (let round = -3; round < ROUNDS; round++) {
    for (const [at, gateway] of gateways.entries()) {
      const before = gateway.cpuUs()
      await load(gateway.port, path, calls)
      if (round >= 0) costsUs[at]?.push((gateway.cpuUs() - before) / calls)
    }
  }
  return costsUs.map((each) => percentile(each, 0.5))
}

async function load(port: number, path: string, calls: number): Promise<void> {
  const request = `POST /route-0/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${BODY.length}\r\n\r\n${BODY}`
  const socket = connect({ port, host: '127.0.0.1', noDelay: true })
  let left = calls
  socket.on('data', (data: Buffer) => {
    if (data.toString('latin1', Math.max(0, data.length - END.length)) !== END) sendNext()
    else if (--left > 0) socket.write(request)
    else socket.destroy()
  })
  socket.write(request)
  await once(socket, 'close')
  if (left > 0) throw new Error('the gateway closed the connection')
}
