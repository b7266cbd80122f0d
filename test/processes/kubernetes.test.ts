// Goal: nodes and gateways do on Kubernetes what the manifests promise: they form a cluster by DNS, lose no request in a
// rolling update, and leave the cluster only when the StatefulSet shrinks.
// Method: real processes with the command lines of the manifests, each node on an address of its own. The test plays the
// parts of Kubernetes: DNS, the API, the kubelet that stops pods, and the Service that follows readiness.
// @module-tag machines
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { createServer as createHttps } from 'node:https'
import { connect, createServer, type AddressInfo } from 'node:net'
import { join } from 'node:path'
import { Agent, request } from 'undici'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { DnsServer } from '../control-plane/cluster/dns-server.ts'
import { argumentsOf, FOLDER, resourcesOf } from '../deploy/kubernetes/manifests.ts'
import { freePort } from '../free-port.ts'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { eventually } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { Command, LAUNCHER, pasteWell } from './command.ts'
import { Load, Process } from './processes.ts'

const RESOURCES = resourcesOf('raftway.yaml')
const SET = RESOURCES.find(({ kind }) => kind === 'StatefulSet')
const GATEWAYS = RESOURCES.find(
  ({ kind, metadata }) => kind === 'Deployment' && metadata.name === 'raftway-gateway',
)
const STOP_DELAY_MS = 2_000
/** How long the Service sends requests to a pod that is not ready any more. */
const NOTICE_MS = 500

let dir: string
let dns: DnsServer
let ports: { api: number; peer: number }
const closing: (() => unknown)[] = []

beforeEach(async () => {
  dir = temporaryFolder()
  dns = await DnsServer.open()
  ports = { api: await freePort(), peer: await freePort() }
  await mkdir(join(dir, 'founding'))
  const token = await pasteWell(`node ${LAUNCHER} token create --role node --founding`, dir)
  await writeFile(join(dir, 'founding/token'), token, { mode: 0o600 })
})

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
  dns.close()
})

/** Checks no certificate, like the kubelet. */
const kubelet = new Agent({ connect: { rejectUnauthorized: false } })

async function isReady(url: string): Promise<boolean> {
  const { statusCode, body } = await request(`${url}/readyz`, { dispatcher: kubelet })
  await body.dump()
  return statusCode === 200
}

async function ready(pod: Process): Promise<void> {
  await eventually(`${pod.name} is ready`, async () => {
    if (!pod.isRunning) throw new Error(`${pod.name} ended:\n${pod.output.slice(-2_000)}`)
    return (await isReady(pod.url)) || null
  })
}

function start(pod: Process): Process {
  pod.start()
  closing.push(() => pod.kill('SIGKILL'))
  return pod
}

/** Starts the node of a pod. Its address is new each time, and its data stays. */
function startNode(ordinal: number, address: string): Process {
  const name = `raftway-${ordinal}`
  const domain = 'raftway-nodes.raftway.svc'
  dns.hosts.set(`${name}.${domain}`, [address])
  const pods = [...dns.hosts].filter(([host]) => host.endsWith(`.${domain}`))
  dns.hosts.set(
    domain,
    pods.flatMap(([, addresses]) => addresses),
  )
  const args = argumentsOf(SET, { POD_NAME: name, NAMESPACE: 'raftway', FOUNDERS: '3' }).map(
    (word) =>
      word
        // Other nodes look this name up in the system's DNS, which the test does not have.
        .replace(/^--advertise-api=.*/, `--advertise-api=https://${address}:7400`)
        .replace('0.0.0.0', address)
        .replace(':7400', `:${ports.api}`)
        .replace(':7401', `:${ports.peer}`)
        .replace('/var/lib/raftway', join(dir, name))
        .replace('/etc/raftway', dir),
  )
  const options = ['--dns-server', dns.address]
  const url = `https://${address}:${ports.api}`
  return start(new Process(name, url, join(dir, name), [...args, ...options]))
}

let gateways = 0
async function startGateway(nodes: readonly Process[]): Promise<Process & { port: number }> {
  const name = `raftway-gateway-${gateways++}`
  const [port, tls, status] = [await freePort(), await freePort(), await freePort()]
  const args = argumentsOf(GATEWAYS, { POD_NAME: name }).map((word) =>
    word
      .replace(/^--control=.*/, `--control=${nodes.map(({ url }) => url).join(',')}`)
      .replace(/^--stop-delay=.*/, `--stop-delay=${STOP_DELAY_MS}ms`)
      .replace('0.0.0.0:8080', `127.0.0.1:${port}`)
      .replace('0.0.0.0:8443', `127.0.0.1:${tls}`)
      .replace('0.0.0.0:8081', `127.0.0.1:${status}`)
      .replace('/var/lib/raftway', join(dir, name))
      .replace('/etc/raftway/token', join(dir, 'gateway-token')),
  )
  await mkdir(join(dir, name))
  const url = `http://127.0.0.1:${status}`
  return Object.assign(start(new Process(name, url, join(dir, name), [...args, '--workers=1'])), {
    port,
  })
}

/** Passes connections on to ready gateways. Like kube-proxy, it learns late that one is stopping. */
async function startService(pods: readonly (Process & { port: number })[]): Promise<string> {
  const lastReadyMs = new Map<number, number>()
  const look = setInterval(() => {
    for (const { port, url } of pods)
      void isReady(url).then(
        (is) => is && lastReadyMs.set(port, performance.now()),
        () => {},
      )
  }, 100)
  let turn = 0
  const server = createServer((client) => {
    const since = performance.now() - NOTICE_MS
    const open = [...lastReadyMs].filter(([, readyMs]) => readyMs > since)
    const [port = 0] = open[turn++ % open.length] ?? []
    const target = connect(port, '127.0.0.1')
    client.pipe(target).pipe(client)
    client.on('error', () => target.destroy())
    target.on('error', () => client.destroy())
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  closing.push(() => (clearInterval(look), server.close()))
  await eventually('the Service has gateways', () =>
    lastReadyMs.size === pods.length ? true : null,
  )
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** Plays the Kubernetes API for the scripts of the chart. `respond` returns the status and the body. */
async function startApi(
  respond: (line: string, body: string) => readonly [number, object],
): Promise<NodeJS.ProcessEnv> {
  const authority = await TestAuthority.make('kubernetes')
  const { certificate, key } = await authority.issue(['127.0.0.1'])
  await writeFile(join(dir, 'ca.crt'), authority.pem)
  await writeFile(join(dir, 'token'), 'of-the-service-account')
  const server = createHttps({ cert: certificate, key }, (incoming, response) => {
    const { method, url, headers } = incoming
    void incoming.toArray().then((pieces) => {
      const isKnown = headers.authorization === 'Bearer of-the-service-account'
      const [status, body] = isKnown ? respond(`${method} ${url}`, pieces.join('')) : [403, {}]
      return response.writeHead(status).end(JSON.stringify(body))
    })
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  closing.push(() => server.close())
  const { port } = server.address() as AddressInfo
  return { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(port) }
}

/** The parts of the Kubernetes API that `leave.js` calls. */
function startKubernetes(set: { replicas: number; failures: number }): Promise<NodeJS.ProcessEnv> {
  return startApi((line) => {
    const isKnown = line === 'GET /apis/apps/v1/namespaces/raftway/statefulsets/raftway'
    const status = set.failures-- > 0 ? 503 : isKnown ? 200 : 403
    return [status, { metadata: {}, spec: { replicas: set.replicas } }]
  })
}

/** Runs the setup Job where the founding token and `existing` are in Secrets. Returns the value in each Secret. */
async function runSetup(
  nodes: readonly Process[],
  existing: ReadonlyMap<string, string> = new Map(),
): Promise<ReadonlyMap<string, string>> {
  const founding = await readFile(join(dir, 'founding/token'), 'utf8')
  const secrets = new Map([...existing, ['raftway-founding', founding]])
  const kubernetes = await startApi((line, body) => {
    if (line === 'POST /api/v1/namespaces/raftway/secrets') {
      const { metadata, stringData } = JSON.parse(body) as {
        metadata: { name: string }
        stringData: Record<string, string>
      }
      secrets.set(metadata.name, Object.values(stringData).join())
      return [201, {}]
    }
    const value = secrets.get(line.replace('GET /api/v1/namespaces/raftway/secrets/', ''))
    return value === undefined
      ? [404, {}]
      : [200, { data: { token: btoa(value), key: btoa(value) } }]
  })
  const text = (await readFile(join(FOLDER, 'chart/files/setup.js'), 'utf8'))
    .replace('/var/run/secrets/kubernetes.io/serviceaccount', dir)
    .replace('/usr/bin/raftway', LAUNCHER)
  await writeFile(join(dir, 'setup.cjs'), text)
  const job = new Command(process.execPath, ['setup.cjs'], dir, {
    ...process.env,
    ...kubernetes,
    RELEASE: 'raftway',
    NAMESPACE: 'raftway',
    GATEWAY_GROUP: 'default',
    RAFTWAY_CONTROL: nodes.map(({ url }) => url).join(','),
  })
  expect({ ...(await job.ended), text: job.text }).toMatchObject({ code: 0 })
  expect(job.text).not.toMatch(/rw[tjf]_/)
  return secrets
}

/** Stops the pod of a node as the kubelet does: first the hook, then SIGTERM. */
async function stopNode(pod: Process, kubernetes: NodeJS.ProcessEnv): Promise<void> {
  const script = join(dir, 'leave.cjs')
  const text = await readFile(join(FOLDER, 'chart/files/leave.js'), 'utf8')
  await writeFile(
    script,
    text
      .replace('/var/run/secrets/kubernetes.io/serviceaccount', dir)
      .replace('/etc/raftway', dir)
      .replace('/usr/bin/raftway', LAUNCHER)
      .replace('https://127.0.0.1:7400', pod.url),
  )
  const env = { ...process.env, ...kubernetes, POD_NAME: pod.name, NAMESPACE: 'raftway' }
  const hook = spawn(process.execPath, [script], { env, stdio: ['ignore', 'ignore', 'pipe'] })
  let said = ''
  hook.stderr.on('data', (piece: Buffer) => (said += piece.toString()))
  const [code] = (await once(hook, 'close')) as [number | null]
  expect({ code, said }).toMatchObject({ code: 0 })
  await pod.kill('SIGTERM')
}

test('a rolling update loses no request, and only a smaller StatefulSet removes members', async () => {
  const set = { replicas: 3, failures: 0 }
  const nodes = [0, 1, 2].map((ordinal) => startNode(ordinal, `127.0.1.${ordinal + 1}`))
  await Promise.all(nodes.map(ready))
  const secrets = await runSetup(nodes)
  const token = secrets.get('raftway-admin') ?? ''
  expect(await runSetup(nodes, secrets)).toEqual(secrets)
  const kubernetes = await startKubernetes(set)
  for (const { output } of nodes) expect(output).not.toMatch(/rw[tjf]_/)
  await mkdir(join(dir, 'admin'))
  await writeFile(join(dir, 'admin/token'), token, { mode: 0o600 })
  const raftway = (line: string): Promise<string> => {
    const control = nodes.map(({ url }) => url).join(',')
    const env = `RAFTWAY_CONTROL=${control} RAFTWAY_TOKEN=${token}`
    return pasteWell(`${env} ${process.execPath} ${LAUNCHER} ${line}`, dir)
  }
  const members = async (): Promise<readonly string[]> => {
    const { members: found } = JSON.parse(await raftway('cluster members -o json')) as {
      members: readonly { name: string }[]
    }
    return found.map(({ name }) => name).toSorted()
  }
  const all = ['raftway-0', 'raftway-1', 'raftway-2']
  expect(await members()).toEqual(all)

  const pass = secrets.get('raftway-gateway') ?? ''
  await mkdir(join(dir, 'gateway-token'))
  await writeFile(join(dir, 'gateway-token/token'), pass, { mode: 0o600 })
  const pods = [await startGateway(nodes), await startGateway(nodes)]
  await writeFile(
    join(dir, 'api.json'),
    JSON.stringify({
      kind: 'Api',
      name: 'a',
      spec: { routes: [{ path: '/' }], plugins: { reply: { status: 200, body: 'served' } } },
    }),
  )
  await Promise.all(pods.map(ready))
  await raftway('apply -f api.json --wait')
  const load = new Load([`${await startService(pods)}/`], 4)

  for (const old of pods.slice()) {
    const next = await startGateway(nodes)
    pods.push(next)
    await ready(next)
    await old.kill('SIGTERM')
  }
  for (const ordinal of [2, 1, 0]) {
    const old = nodes[ordinal]
    if (old !== undefined) await stopNode(old, kubernetes)
    const next = startNode(ordinal, `127.0.2.${ordinal + 1}`)
    nodes[ordinal] = next
    await ready(next)
  }
  await load.stop()
  expect(load.failures).toEqual([])
  expect(load.answers).toBeGreaterThan(100)
  expect(await members()).toEqual(all)

  set.replicas = 2
  set.failures = 1
  const last = nodes.pop()
  if (last !== undefined) await stopNode(last, kubernetes)
  expect(await members()).toEqual(all.slice(0, 2))
  set.replicas = 3
  const again = startNode(2, '127.0.3.3')
  await ready(again)
  expect(await members()).toEqual(all)

  // A pod that is down runs no hook. The other one that leaves removes both.
  await eventually(
    'three voters',
    async () => !(await raftway('cluster members')).includes('learner') || null,
  )
  await again.kill('SIGKILL')
  set.replicas = 1
  const second = nodes.pop()
  if (second !== undefined) await stopNode(second, kubernetes)
  expect(await members()).toEqual(['raftway-0'])
  await raftway('delete api a')

  // raftway-2 has not learned of its removal.
  set.replicas = 3
  await Promise.all([1, 2].map((ordinal) => ready(startNode(ordinal, `127.0.4.${ordinal + 1}`))))
  expect(await members()).toEqual(all)
})
