// Compares the processor time of a call with 1 KB of JSON in each direction with that of grpc-gateway. Both run on the first core, in
// front of the same gRPC server, and take turns. The first run compiles grpc-gateway, which needs Go and Python.
import { deepStrictEqual } from 'node:assert'
import { spawn } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { loadavg } from 'node:os'
import { join } from 'node:path'
import { Pool } from 'undici'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { BenchServer } from '#test/bench/proxy/bench-server.ts'
import { freePort } from '#test/free-port.ts'
import { install } from '#test/install/installer.ts'
import { TOOLS } from '#test/install/tools.ts'
import { pathOf } from '#test/programs.ts'

const ROOT = join(import.meta.dirname, '../../..')
const READY = '/v1/books/1'
const CONNECTIONS = 32
const CALLS_PER_ROUND = 4_000
/** V8 compiles on the same core, and its time counts. */
const WARM_UP_ROUNDS = 13
const ROUNDS = 7

const BOOK = {
  id: '1234567890123456789',
  title: 'The Design and Implementation of an API Gateway',
  format: 'HARDCOVER',
  price: 19.99,
  tags: ['networking', 'distributed systems', 'http', 'grpc', 'operations'],
  chapters: Array.from({ length: 10 }, (_, at) => ({
    title: `Chapter ${at + 1}: requests and responses`,
    pageCount: 20 + at,
  })),
  publishTime: '2024-05-01T12:00:00Z',
  summary: 'How a request finds its way. '.repeat(6),
}
const BODY = JSON.stringify(BOOK)

export async function run(): Promise<void> {
  const [problem] = await install(TOOLS.filter(({ name }) => name === 'grpc-gateway'))
  if (problem !== undefined) throw new Error(`cannot install grpc-gateway: ${problem.reason}`)
  const program = pathOf('grpc-gateway')
  const targetPort = String(await freePort())
  const target = spawn('taskset', ['-c', '1', program, targetPort], { stdio: 'inherit' })
  const servers: BenchServer[] = []
  try {
    servers.push(await startRaftway(targetPort))
    servers.push(
      await BenchServer.start('grpc-gateway', 0, READY, ({ port }) => [
        program,
        String(port),
        targetPort,
      ]),
    )
    const rounds: number[][] = []
    for (let round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
      const times = []
      for (const server of servers) times.push(await measure(server))
      if (round >= 0) rounds.push(times)
    }
    const [raftwayUs = 0, grpcGatewayUs = 0] = servers.map((_, at) =>
      percentile(
        rounds.map((times) => times[at] ?? 0),
        0.5,
      ),
    )
    const ratio = raftwayUs / grpcGatewayUs
    const [load = 0] = loadavg()
    printFigure({ bench: 'grpc-json', bytes: BODY.length, raftwayUs, grpcGatewayUs, ratio, load })
  } finally {
    await Promise.all(servers.map((server) => server.close()))
    target.kill()
  }
}

function startRaftway(targetPort: string): Promise<BenchServer> {
  return BenchServer.start('raftway', 0, READY, async ({ dir, port }) => {
    const descriptors = await readFile(join(ROOT, 'examples/grpc-json/library.binpb'), 'base64')
    const spec = {
      routes: [{ path: '/v1/' }],
      upstream: { protocol: 'http2', targets: [{ url: `http://127.0.0.1:${targetPort}` }] },
      plugins: { 'grpc-json': { descriptors } },
    }
    await writeFile(join(dir, 'api.json'), JSON.stringify({ kind: 'Api', name: 'library', spec }))
    const flags = process.env['BENCH_NODE_ARGS']?.split(' ') ?? []
    const command = `gateway start --workers 1 --log-level error --data-dir data --definitions api.json --status 127.0.0.1:0 --http 127.0.0.1:${port}`
    return [process.execPath, ...flags, join(ROOT, 'bin/raftway.js'), ...command.split(' ')]
  })
}

/** Returns the microseconds of processor time for one call. */
async function measure(server: BenchServer): Promise<number> {
  const pool = new Pool(`http://127.0.0.1:${server.port}`, { connections: CONNECTIONS })
  const call = async (): Promise<string> => {
    const headers = { 'content-type': 'application/json' }
    const response = await pool.request({ method: 'POST', path: '/v1/books', headers, body: BODY })
    const text = await response.body.text()
    if (response.statusCode !== 200) throw new Error(`${server.name} responded with ${text}`)
    return text
  }
  deepStrictEqual(JSON.parse(await call()), BOOK)
  const before = server.cpuUs()
  let left = CALLS_PER_ROUND
  const work = async (): Promise<void> => {
    while (left-- > 0) await call()
  }
  await Promise.all(Array.from({ length: CONNECTIONS }, work))
  const usedUs = server.cpuUs() - before
  await pool.close()
  return usedUs / CALLS_PER_ROUND
}
