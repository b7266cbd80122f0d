// Goal: what the plugin `graphql` costs. Method: two gateways on one core take turns with the same POST of a 1 KB query, whose
// variables differ between requests; one has no plugin. Then single requests that are as expensive to check as the limits allow, each
// new to the gateway: the processor time of the worker's thread bounds how long they hold it. BENCH_ROUNDS (default 41) changes the size.
import { once } from 'node:events'
import { connect, createServer, type AddressInfo } from 'node:net'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { BenchGateway } from '#test/bench/gateway/load.ts'

const ROUNDS = Number(process.env['BENCH_ROUNDS'] ?? 41)
const CONNECTIONS = 32
const REQUESTS = 100

const times = (count: number, text: (at: number) => string, separator = ' '): string =>
  Array.from({ length: count }, (_, at) => text(at)).join(separator)

const QUERY = `query Orders($first: Int, $after: String) { orders(first: $first, after: $after) { id ...Details customer { id name } } }
  fragment Details on Order { ${times(14, (at) => `position${at}(first: 5) { id quantity product { id title price } }`)} }`
const RESULT = JSON.stringify({
  data: {
    orders: Array.from({ length: 20 }, (_, id) => ({ id, customer: { id, name: 'Ada Lovelace' } })),
  },
})
const RESPONSE = `HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: ${RESULT.length}\r\n\r\n${RESULT}`

/** Each stays just within the default limits. */
const LARGE: Readonly<Record<string, { query: string; variables?: object; id?: string }>> = {
  fields: { query: `{ ${times(9_900, (at) => `f${at}`)} }` },
  fragments: {
    query: `{ ...f0 } ${times(120, (at) => `fragment f${at} on T { a { ${times(35, () => `...f${at + 1}`)} } }`)} fragment f120 on T { a }`,
  },
  nesting: { query: `{ ${'a { '.repeat(3_300)} a ${'}'.repeat(3_301)}` },
  sizes: {
    query: `query($n: Int) { ${times(900, (at) => `f${at}(first: $n) { a }`)} }`,
    variables: { n: '0'.repeat(900_000) },
  },
  'block string': { query: `{ a(b: """${' a\n'.repeat(43_000)}""") }` },
  'syntax error': { query: `${'\n'.repeat(130_000)} ?` },
  variables: {
    query: '{ a }',
    variables: { list: Array.from({ length: 49_000 }, (_, at) => `value ${at}\n`) },
    id: 'replaced',
  },
}

export async function run(): Promise<void> {
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => {})
    socket.on('data', (data: Buffer) => data.at(-1) === '}'.charCodeAt(0) && socket.write(RESPONSE))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const graphql = {
    depthMax: 10,
    aliasesMax: 20,
    costMax: 100_000,
    deniedFields: ['Customer.email'],
  }
  const plain = await BenchGateway.open(url, [])
  const guarded = await BenchGateway.open(url, [], {}, { graphql })
  try {
    const [plainUs = 0, graphqlUs = 0] = await measure([plain, guarded])
    printFigure({
      bench: 'graphql',
      queryBytes: QUERY.length,
      plainUs,
      graphqlUs,
      ratio: graphqlUs / plainUs,
    })
    const workerUs = guarded.workerClock()
    for (const [shape, request] of Object.entries(LARGE)) {
      const allMs: number[] = []
      let status = 0
      for (let round = 0; round < ROUNDS; round++) {
        const body = JSON.stringify({ ...request, query: `#${round}\n${request.query}` })
        const before = workerUs()
        const response = await fetch(`http://127.0.0.1:${guarded.port}/route-0/`, {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body,
        })
        await response.arrayBuffer()
        status = response.status
        allMs.push((workerUs() - before) / 1_000)
      }
      printFigure({
        bench: 'graphql',
        shape,
        status,
        medianMs: percentile(allMs, 0.5),
        longestMs: Math.max(...allMs),
      })
    }
  } finally {
    await Promise.all([plain.close(), guarded.close()])
    server.close()
  }
}

/** The median processor time of a request in each gateway, in microseconds. */
async function measure(gateways: readonly BenchGateway[]): Promise<readonly number[]> {
  const costsUs = gateways.map((): number[] => [])
  // The first rounds warm up.
  for (let round = -12; round < ROUNDS; round++) {
    for (const [at, gateway] of gateways.entries()) {
      const before = gateway.cpuUs()
      await Promise.all(Array.from({ length: CONNECTIONS }, () => load(gateway.port)))
      if (round >= 0) costsUs[at]?.push((gateway.cpuUs() - before) / CONNECTIONS / REQUESTS)
    }
  }
  return costsUs.map((each) => percentile(each, 0.5))
}

async function load(port: number): Promise<void> {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true })
  let left = REQUESTS
  const send = (): void => {
    const body = JSON.stringify({
      operationName: 'Orders',
      variables: { first: 20, after: `cursor-${left}` },
      query: QUERY,
    })
    socket.write(
      `POST /route-0/graphql HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
    )
  }
  socket.on('data', (data: Buffer) => {
    if (/^HTTP\/1.1 [45]/.test(data.toString('latin1', 0, 10)))
      socket.destroy(new Error(data.toString()))
    else if (data.at(-1) !== '}'.charCodeAt(0)) return
    else if (--left > 0) send()
    else socket.destroy()
  })
  send()
  await once(socket, 'close')
  if (left > 0) throw new Error('the gateway closed the connection')
}
