// Goal: the clients in docs/details/service-mesh.md reach a service with only the settings that the page lists, and can read why a call
// is refused. Method: each client is a process with nothing else in its environment, and calls through an allowed and a refused sidecar.
import { execFile } from 'node:child_process'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freePort } from '#test/free-port.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { startGrpcApplication } from './applications.ts'
import { TestMesh, type Sidecar } from './test-mesh.ts'
import { readFileSync } from 'node:fs'
import { startNginxWith } from '#test/gateway/smuggling/fronts.ts'

type Client = {
  readonly name: string
  /** Omitted: Node. */
  readonly program?: string
  readonly args: readonly string[]
  /** The variable that contains the URL of the outbound port. */
  readonly variable: string
  /** What it prints for a refused call, if that is not the code of the error. */
  readonly refusal?: RegExp
}

const FETCH = `console.log(await (await fetch('http://payments/')).text())`
const NODE_HTTP = `http.get('http://payments/', (response) => response.pipe(process.stdout))`
const WEB_SOCKET = `
const socket = new WebSocket('ws://payments/')
socket.onopen = () => socket.send('hello')
socket.onmessage = ({ data }) => (console.log(data), socket.close())
socket.onerror = () => console.log('the handshake failed')`
const GRPC_JS = `
const { Client, credentials } = require('@grpc/grpc-js')
const client = new Client('payments', credentials.createInsecure())
client.makeUnaryRequest('/test.Echo/unary', Buffer.from, String, 'hello', (error, response) => {
  console.log(error?.message ?? response)
  client.close()
})`
const HTTPX = `import httpx; print(httpx.get('http://payments/', timeout=None).text)`
const WEBSOCKETS = `
from websockets.sync.client import connect
with connect('ws://payments/', open_timeout=None) as socket:
    socket.send('hello')
    print(socket.recv())`
const GRPCIO = `import grpc; print(grpc.insecure_channel('payments').unary_unary('/test.Echo/unary')(b'hello').decode())`

const CLIENTS: readonly Client[] = [
  { name: 'curl', program: 'curl', args: ['-sS', 'http://payments/'], variable: 'http_proxy' },
  { name: "Node's fetch", args: ['-e', FETCH], variable: 'HTTP_PROXY' },
  { name: "Node's http", args: ['-e', NODE_HTTP], variable: 'HTTP_PROXY' },
  {
    name: "Node's WebSocket",
    args: ['-e', WEB_SOCKET],
    variable: 'HTTP_PROXY',
    refusal: /the handshake failed/,
  },
  { name: 'grpc-js', args: ['-e', GRPC_JS], variable: 'http_proxy' },
  { name: "Bun's fetch", program: 'bun', args: ['-e', FETCH], variable: 'HTTP_PROXY' },
  { name: 'httpx', program: 'python-clients', args: ['-c', HTTPX], variable: 'HTTP_PROXY' },
  {
    name: "Python's websockets",
    program: 'python-clients',
    args: ['-c', WEBSOCKETS],
    variable: 'HTTP_PROXY',
    refusal: /HTTP 403/,
  },
  { name: 'grpcio', program: 'python-clients', args: ['-c', GRPCIO], variable: 'http_proxy' },
  {
    name: "Go's net/http",
    program: 'go-clients',
    args: ['http', 'http://payments/'],
    variable: 'HTTP_PROXY',
  },
  { name: 'grpc-go', program: 'go-clients', args: ['grpc', 'payments'], variable: 'HTTPS_PROXY' },
]

let mesh: TestMesh
let orders: Sidecar
let stranger: Sidecar

beforeAll(async () => {
  mesh = await TestMesh.start()
  const grpcPort = await freePort()
  mesh.onClose((await startGrpcApplication(grpcPort)).close)
  await mesh.addService('payments', {
    callers: ['orders'],
    routes: [{ path: '/' }, { path: '/test.Echo/', upstream: `http://127.0.0.1:${grpcPort}` }],
  })
  await mesh.addSidecar('payments')
  orders = await mesh.addSidecar('orders')
  stranger = await mesh.addSidecar('stranger')
  await mesh.whenReady('payments', 1)
})

afterAll(() => mesh.close())

/** Resolves with all that a client prints, even if it fails. */
function run({ program, args, variable }: Client, { outbound }: Sidecar): Promise<string> {
  const file = program === undefined ? process.execPath : pathOf(program)
  const env = { [variable]: `http://127.0.0.1:${outbound}`, NODE_USE_ENV_PROXY: '1' }
  return new Promise((resolve) =>
    execFile(file, args, { env, cwd: import.meta.dirname }, (_error, out, err) =>
      resolve(out + err),
    ),
  )
}

for (const client of CLIENTS) {
  const { name, program, variable, refusal = /CALLER_NOT_ALLOWED/ } = client
  test(
    `${name} calls a service with ${variable}, and reports a refused call`,
    program === undefined ? {} : needs(program),
    async () => {
      expect(await run(client, orders)).toMatch(/"x-caller-service":"orders"|^orders: hello$/m)
      expect(await run(client, stranger)).toMatch(refusal)
    },
  )
}

test(
  'nginx behind a gateway calls a service with the lines of the guide',
  needs('nginx'),
  async () => {
    const guide = readFileSync(
      `${import.meta.dirname}/../../../docs/guides/service-mesh.md`,
      'utf8',
    )
    const location = /```nginx\n([^`]*)/.exec(guide)?.[1]?.replace('4140', String(orders.outbound))
    const nginx = await startNginxWith(
      pathOf('nginx'),
      (port) => `server { listen 127.0.0.1:${port}; ${location} }`,
    )
    mesh.onClose(() => nginx.close())
    const response = await fetch(nginx.url, {
      headers: { via: '1.1 raftway', 'cdn-loop': 'raftway' },
    })
    expect(await response.text()).toContain('"x-caller-service":"orders"')
  },
)
