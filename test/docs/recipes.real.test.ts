// Runs each recipe of docs/guides/recipes.md with the real server and client, behind `cache` and `compress` in Defaults.
import { execFile, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { AddressInfo } from 'node:net'
import { createServer as createHttpServer } from 'node:http'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { runInNewContext } from 'node:vm'
import { gzipSync } from 'node:zlib'
import { GetObjectCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3'
import { EventSource, request, WebSocket } from 'undici'
import { createServer as createVite } from 'vite'
import { expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { freePort } from '../free-port.ts'
import { startOneWorker } from '../gateway/support/one-worker.ts'
import { startTarget } from '../gateway/support/target.ts'
import { consumer, withKey } from '../gateway/support/plugin-bench.ts'
import { pathOf } from '../programs.ts'
import { needs } from '../skips/needs.ts'
import { temporaryFolder } from '../kit/folders.ts'

const PAGE = readFileSync(join(import.meta.dirname, '../../docs/guides/recipes.md'), 'utf8')
const KEY = 'the-key-of-the-recipes'
const TEXT = 'All work and no play makes Jack a dull boy.\n'.repeat(1_000)

/** Serves a recipe for any host, with these ports in its targets. Returns the gateway's host and port. */
async function gatewayFor(name: string, ...ports: readonly number[]): Promise<string> {
  const text =
    PAGE.match(/^kind: Api\n[^`]*/gm)?.find((block) => block.includes(`name: ${name}\n`)) ?? ''
  const left = ports.values()
  const own = text
    .replace(/^ {2}hosts: .*\n/m, '')
    .replaceAll(/(?<=127\.0\.0\.1:)\d+/g, () => String(left.next().value))
  const parsed = parseDefinition(parse(own))
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues))
  const plugins = { cache: {}, compress: {} }
  const worker = await startOneWorker(
    { kind: 'Defaults', name: 'default', spec: { plugins } },
    consumer('ada', withKey(KEY)),
    parsed.value,
  )
  onTestFinished(() => worker.stop({ drainMs: 0 }))
  return `127.0.0.1:${worker.port}`
}

async function run(program: string, ...args: readonly string[]): Promise<string> {
  const env = { PATH: process.env['PATH'], HOME: temporaryFolder(), GIT_TERMINAL_PROMPT: '0' }
  return (await promisify(execFile)(pathOf(program), args, { env })).stdout
}

/** Starts a server, and returns its port when it responds. */
async function serve(
  program: string,
  argsOf: (port: number) => readonly string[],
): Promise<number> {
  const port = await freePort()
  const server = spawn(pathOf(program), argsOf(port), {
    stdio: 'ignore',
    env: { HOME: temporaryFolder() },
  })
  const exited = once(server, 'exit')
  onTestFinished(async () => {
    server.kill('SIGKILL')
    await exited
  })
  await expect.poll(() => fetch(`http://127.0.0.1:${port}/`)).toBeDefined()
  return port
}

async function portOf(respond: Parameters<typeof startTarget>[0]): Promise<number> {
  const target = await startTarget(respond)
  onTestFinished(() => target.close())
  return Number(new URL(target.url).port)
}

/** Loads a package that is installed with the tools, and has no types here. */
// oxlint-disable-next-line no-explicit-any -- see above
function load(name: string): any {
  return createRequire(pathOf('web-packages'))(name)
}

test('S3: rclone and the AWS SDK get the bytes that they stored', needs('rclone'), async () => {
  const [root, local] = [temporaryFolder(), temporaryFolder()]
  mkdirSync(join(root, 'bucket'))
  const port = await serve('rclone', (own) => [
    'serve',
    's3',
    `--addr=127.0.0.1:${own}`,
    '--auth-key=test,test-secret',
    root,
  ])
  const endpoint = `http://${await gatewayFor('s3', port)}`
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test-secret' }
  const client = new S3Client({
    endpoint,
    credentials,
    region: 'us-east-1',
    forcePathStyle: true,
    // See findings/rclone-s3-range-checksum.sh.
    responseChecksumValidation: 'WHEN_REQUIRED',
  })
  onTestFinished(() => client.destroy())
  const object = { Bucket: 'bucket', Key: 'a.txt' }
  await client.send(new PutObjectCommand({ ...object, Body: TEXT, ContentType: 'text/plain' }))
  const part = await client.send(new GetObjectCommand({ ...object, Range: 'bytes=0-7' }))
  expect(await part.Body?.transformToString()).toBe('All work')
  const remote = `:s3,provider=Other,access_key_id=test,secret_access_key=test-secret,endpoint='${endpoint}':bucket`
  await run('rclone', 'copy', remote, local)
  expect(readFileSync(join(local, 'a.txt'), 'utf8')).toBe(TEXT)
})

test('git: pushes and clones with the key as its password', needs('git'), async () => {
  const [root, work] = [temporaryFolder(), temporaryFolder()]
  await run('git', 'init', '--bare', '-b', 'main', join(root, 'a.git'))
  const port = await portOf((incoming, response) => {
    const { pathname, search } = new URL(incoming.url ?? '', 'http://git')
    const env = {
      GIT_PROJECT_ROOT: root,
      GIT_HTTP_EXPORT_ALL: '1',
      PATH_INFO: pathname,
      QUERY_STRING: search.slice(1),
      REQUEST_METHOD: incoming.method,
      CONTENT_TYPE: incoming.headers['content-type'],
      HTTP_CONTENT_ENCODING: incoming.headers['content-encoding'],
      REMOTE_USER: String(incoming.headers['x-consumer-name']),
    }
    const backend = spawn(pathOf('git'), ['http-backend'], { env })
    incoming.pipe(backend.stdin)
    void buffer(backend.stdout).then((output) => {
      const end = output.indexOf('\r\n\r\n')
      const headers = output
        .toString('latin1', 0, end)
        .split('\r\n')
        .flatMap((line) => line.split(': '))
      return response.writeHead(200, headers).end(output.subarray(end + 4))
    })
  })
  const url = `http://me:${KEY}@${await gatewayFor('git', port)}/a.git`
  // Above http.postBuffer, git sends a chunked body.
  const bytes = randomBytes(2_000_000)
  writeFileSync(join(work, 'large'), bytes)
  const git = (...args: string[]) =>
    run('git', '-C', work, '-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args)
  await git('init', '-b', 'main')
  await git('add', 'large')
  await git('commit', '-m', 'first')
  await git('push', url, 'main')
  await git('clone', url, 'copy')
  expect(readFileSync(join(work, 'copy/large')).equals(bytes)).toBe(true)
})

test(
  'container registry: skopeo logs in, pushes and pulls',
  needs('docker-registry', 'skopeo'),
  async () => {
    const root = temporaryFolder()
    const port = await serve('docker-registry', (own) => {
      const config = {
        version: '0.1',
        storage: { filesystem: { rootdirectory: root } },
        http: { addr: `127.0.0.1:${own}` },
      }
      writeFileSync(join(root, 'config.yml'), JSON.stringify(config))
      return ['serve', join(root, 'config.yml')]
    })
    const image = `docker://${await gatewayFor('registry', port)}/team/app:1`
    // An empty tar archive.
    writeFileSync(join(root, 'layer.tar.gz'), gzipSync(Buffer.alloc(1_024)))
    const copy = (...args: string[]) =>
      run(
        'skopeo',
        '--insecure-policy',
        'copy',
        '--src-tls-verify=false',
        '--dest-tls-verify=false',
        ...args,
      )
    await expect(copy(`tarball:${root}/layer.tar.gz`, image)).rejects.toThrow(
      /401|unauthorized|authentication/i,
    )
    await copy(`--dest-creds=me:${KEY}`, `tarball:${root}/layer.tar.gz`, image)
    await copy(`--src-creds=me:${KEY}`, image, `dir:${root}/pulled`)
    expect(
      JSON.parse(readFileSync(join(root, 'pulled/manifest.json'), 'utf8')).layers,
    ).toHaveLength(1)
  },
)

test('tus: uploads in pieces, and pages may read the offset', needs('web-packages'), async () => {
  const directory = temporaryFolder()
  const server = new (load('@tus/server').Server)({
    path: '/files',
    datastore: new (load('@tus/file-store').FileStore)({ directory }),
  })
  const gateway = await gatewayFor(
    'tus',
    await portOf((incoming, response) => server.handle(incoming, response)),
  )
  const { promise, reject: onError, resolve: onSuccess } = Promise.withResolvers()
  const options = { endpoint: `http://${gateway}/uploads`, chunkSize: 10_000, onError, onSuccess }
  const upload = new (load('tus-js-client').Upload)(Buffer.from(TEXT), options)
  upload.start()
  await promise
  const headers = { 'Tus-Resumable': '1.0.0', Origin: 'https://app.example.com' }
  const state = await fetch(upload.url, { method: 'HEAD', headers })
  expect(state.headers.get('upload-offset')).toBe(String(TEXT.length))
  expect(state.headers.get('access-control-expose-headers')).toContain('Upload-Offset')
})

test(
  'tus: resumes after 429 and a lost target with the options of the recipe',
  needs('web-packages'),
  async () => {
    const datastore = new (load('@tus/file-store').FileStore)({ directory: temporaryFolder() })
    const server = new (load('@tus/server').Server)({ path: '/files', datastore })
    const methods: unknown[] = []
    const port = await portOf((incoming, response) => {
      const count = methods.push(incoming.method)
      if (count === 3) incoming.resume().on('end', () => response.writeHead(429).end())
      else if (count === 6) incoming.socket.destroy()
      else server.handle(incoming, response)
    })
    const endpoint = `http://${await gatewayFor('tus', port)}/uploads`
    const { onShouldRetry } = runInNewContext(
      `${/const retryOptions[^`]*/.exec(PAGE)?.[0]}; retryOptions`,
    )
    const { promise, reject: onError, resolve: onSuccess } = Promise.withResolvers()
    const options = {
      endpoint,
      chunkSize: 10_000,
      retryDelays: [1, 1],
      onShouldRetry,
      onError,
      onSuccess,
    }
    new (load('tus-js-client').Upload)(Buffer.from(TEXT), options).start()
    await promise
    expect(methods.filter((method) => method !== 'PATCH')).toEqual(['POST', 'HEAD', 'HEAD'])
  },
)

test('CouchDB: errors of the gateway have `error` and `reason`', async () => {
  const response = await fetch(`http://${await gatewayFor('couchdb', await freePort())}/`)
  expect(await response.json()).toEqual({
    error: 'UPSTREAM_UNREACHABLE',
    reason: expect.any(String),
  })
})

test(
  'Socket.IO: a session stays on one of two servers while it polls and upgrades',
  needs('web-packages'),
  async () => {
    const ports = []
    for (const name of ['first', 'second']) {
      const http = createHttpServer().listen(0, '127.0.0.1')
      const io = new (load('socket.io').Server)(http)
      io.on(
        'connection',
        (socket: { on(event: string, handle: (reply: (name: string) => void) => void): void }) =>
          socket.on('who', (reply) => reply(name)),
      )
      onTestFinished(() => io.close())
      await once(http, 'listening')
      ports.push((http.address() as AddressInfo).port)
    }
    const gateway = await gatewayFor('socket-io', ...ports)
    const client = load('socket.io-client').io(`http://${gateway}`, {
      withCredentials: true,
      reconnection: false,
    })
    onTestFinished(() => client.close())
    const first = await client.emitWithAck('who')
    await expect.poll(() => client.io.engine.transport.name).toBe('websocket')
    expect(await client.emitWithAck('who')).toBe(first)
  },
)

test('Vite: serves modules and its WebSocket under a public name', async () => {
  const root = temporaryFolder()
  writeFileSync(join(root, 'main.js'), 'export const answer = 42')
  const port = await freePort()
  const vite = await createVite({
    root,
    configFile: false,
    logLevel: 'silent',
    server: { host: '127.0.0.1', port },
  })
  onTestFinished(() => vite.close())
  await vite.listen()
  const gateway = await gatewayFor('vite', port)
  const { body } = await request(`http://${gateway}/main.js`, {
    headers: { host: 'dev.example.com' },
  })
  expect(await body.text()).toContain('answer = 42')
  const socket = new WebSocket(`ws://${gateway}/`, 'vite-hmr')
  const [{ data }] = await once(socket, 'message')
  socket.close()
  expect(JSON.parse(data)).toEqual({ type: 'connected' })
})

test(
  'Jupyter: accepts a cookie login and a WebSocket from its own page',
  needs('jupyter-server'),
  async () => {
    const port = await serve('jupyter-server', (own) => [
      `--port=${own}`,
      '--ip=127.0.0.1',
      '--allow-root',
      '--IdentityProvider.token=token',
      `--ServerApp.root_dir=${temporaryFolder()}`,
      '--ServerApp.base_url=/jupyter',
      '--ServerApp.allow_remote_access=True',
    ])
    const gateway = await gatewayFor('jupyter', port)
    const login = await fetch(`http://${gateway}/jupyter/api/me?token=token`)
    const cookie = login.headers
      .getSetCookie()
      .map((line) => line.split(';')[0])
      .join('; ')
    const headers = { cookie, origin: `http://${gateway}` }
    expect((await fetch(`http://${gateway}/jupyter/api/contents`, { headers })).status).toBe(200)
    const socket = new WebSocket(`ws://${gateway}/jupyter/api/events/subscribe`, { headers })
    await once(socket, 'open')
    socket.close()
  },
)

test('WebDAV: rclone uploads, moves and lists', needs('rclone'), async () => {
  const [root, local] = [temporaryFolder(), temporaryFolder()]
  const port = await serve('rclone', (own) => [
    'serve',
    'webdav',
    `--addr=127.0.0.1:${own}`,
    '--baseurl=/dav',
    root,
  ])
  const remote = `:webdav,user=${KEY},url='http://${await gatewayFor('webdav', port)}/dav':`
  writeFileSync(join(local, 'a b.txt'), TEXT)
  await run('rclone', 'copy', local, remote)
  await run('rclone', 'moveto', `${remote}a b.txt`, `${remote}c d.txt`)
  expect(await run('rclone', 'lsf', remote)).toBe('c d.txt\n')
  expect(await run('rclone', 'cat', `${remote}c d.txt`)).toBe(TEXT)
})

test('EventSource: each client has a stream of its own, and resumes it', async () => {
  let streams = 0
  const port = await portOf(({ headers }, response) => {
    const data = headers['last-event-id'] ?? 'first'
    response
      .writeHead(200, { 'Content-Type': 'text/event-stream' })
      .end(`retry: 1\nid: ${++streams}\ndata: ${String(data)}\n\n`)
  })
  const gateway = await gatewayFor('events', port)
  const listen = async (): Promise<readonly string[]> => {
    const source = new EventSource(`http://${gateway}/events?key=${KEY}`)
    const next = () =>
      new Promise<MessageEvent>((resolve) =>
        source.addEventListener('message', (event) => resolve(event as MessageEvent), {
          once: true,
        }),
      )
    const [first, second] = [await next(), await next()]
    source.close()
    return [first.lastEventId, second.data]
  }
  const seen = await Promise.all([listen(), listen(), listen()])
  expect(new Set(seen.map(([id]) => id)).size).toBe(3)
  expect(seen.map(([, resumed]) => resumed)).toEqual(seen.map(([id]) => id))
})
