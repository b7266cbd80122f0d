import 'reflect-metadata'
import { spawn, type ChildProcess } from 'node:child_process'
import { KeyObject, randomBytes, webcrypto } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { connect as connectTls } from 'node:tls'
import { X509CertificateGenerator } from '@peculiar/x509'

/** Ends a process that hangs. */
const RUN_MS_MAX = 120_000
const ANY_PORT = '127.0.0.1:0'

type ListeningPorts = {
  readonly api: string
  readonly httpPort: number
  readonly httpsPort: number
}

/**
 * Writes V8's code cache for the bundle in `dir`. It is taken from processes that have started and served, so it also has
 * the functions that V8 compiles on their first call. That halves the processor time of a start. Throws if a process fails.
 */
export async function writeCodeCache(dir: string): Promise<void> {
  await using stack = new AsyncDisposableStack()
  const cwd = await mkdtemp(join(tmpdir(), 'raftway-build-'))
  stack.defer(() => rm(cwd, { recursive: true }))
  // Options in the variables of the caller must not apply.
  const env = {
    BUNDLE_LOADER: join(dir, 'loader.cjs'),
    HOME: cwd,
    RAFTWAY_SEAL_KEY: randomBytes(32).toString('hex'),
  }
  const raftway = (line: string): ChildProcess => {
    const preload = ['--require', join(import.meta.dirname, 'record.cjs')]
    const child = spawn(process.execPath, [...preload, join(dir, 'main.js'), ...line.split(' ')], {
      cwd,
      env,
      stdio: ['ignore', 'ignore', 'pipe'],
      timeout: RUN_MS_MAX,
      killSignal: 'SIGKILL',
    })
    stack.defer(() => void child.kill('SIGKILL'))
    return child
  }
  await ended(raftway('-h'))
  // A build may lack that extension.
  if (existsSync(join(import.meta.dirname, '../../extensions/testing'))) {
    await ended(raftway('init'))
    await ended(raftway('test -f definitions tests -e staging'))
  }
  const node = raftway(`server start --name n1 --api ${ANY_PORT} --peer ${ANY_PORT}`)
  const { api: control } = await listening(node)
  await writeFile(join(cwd, 'api.json'), JSON.stringify(await definitions(control)))
  await ended(raftway(`apply -f api.json --control ${control}`))
  const ports = `--http ${ANY_PORT} --https ${ANY_PORT} --status ${ANY_PORT}`
  for (const source of [`--control ${control}`, '--definitions api.json']) {
    const gateway = raftway(`gateway start --name gw --workers 1 ${ports} ${source}`)
    const { httpPort, httpsPort } = await listening(gateway)
    await exchange(connect(httpPort, '127.0.0.1'))
    await exchange(connectTls(httpsPort, '127.0.0.1', { rejectUnauthorized: false }))
    gateway.kill('SIGUSR2')
    await ended(gateway)
  }
  node.kill('SIGUSR2')
  await ended(node)
}

/** An API whose target is the node, and a certificate. */
async function definitions(url: string): Promise<readonly object[]> {
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
  const keys = await webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify'])
  const made = await X509CertificateGenerator.createSelfSigned(
    { name: 'CN=build.test', keys, signingAlgorithm: algorithm },
    webcrypto,
  )
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' })
  const pair = { certificate: made.toString('pem'), key, hosts: ['build.test'], default: true }
  return [
    {
      kind: 'Api',
      name: 'build',
      spec: { routes: [{ path: '/' }], upstream: { targets: [{ url }] } },
    },
    { kind: 'Certificate', name: 'build', spec: pair },
  ]
}

async function exchange(socket: Socket): Promise<void> {
  socket.resume().write('GET /healthz HTTP/1.1\r\nHost: build.test\r\nConnection: close\r\n\r\n')
  await once(socket, 'close')
}

/** Returns the addresses from the log of a node or a gateway. */
async function listening({ stderr }: ChildProcess): Promise<ListeningPorts> {
  let log = ''
  for await (const line of stderr === null ? [] : createInterface(stderr)) {
    if (line.includes('"msg":"listening"')) return JSON.parse(line) as ListeningPorts
    log += `${line}\n`
  }
  throw new Error(`the bundle does not start:\n${log}`)
}

async function ended(child: ChildProcess): Promise<void> {
  let log = ''
  child.stderr?.on('data', (text: Buffer) => (log += text.toString())).resume()
  const [code] = await once(child, 'close')
  if (code !== 0) throw new Error(`${child.spawnargs.join(' ')} failed:\n${log}`)
}
