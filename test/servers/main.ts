// Runs a real server on loopback. README.md explains the command line.
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { freePort } from '../free-port.ts'
import { install } from '../install/installer.ts'
import { homeOf } from '../install/recipe.ts'
import { SERVERS } from './list.ts'
import { Processes } from './processes.ts'
import { Unavailable, UsageError, type Server } from './server.ts'

const USAGE = `npx node test/servers/main.ts NAME [--port N] [--dir DIR] [--target URL] [--members N] [--with-stdin]
npx node test/servers/main.ts NAME --install
npx node test/servers/main.ts --list`

type Options = ReturnType<typeof parse>['values']

// The reader may exit first, as in `--list | head`.
process.stdout.on('error', () => {})
try {
  await main()
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  if (error instanceof UsageError) console.error(USAGE)
  process.exitCode = error instanceof UsageError ? 2 : error instanceof Unavailable ? 3 : 1
}

async function main(): Promise<void> {
  const { positionals, values: options } = parse()
  if (options.list === true) {
    for (const { about, license, name, version } of SERVERS)
      console.log(`${name.padEnd(18)} ${version.padEnd(8)} ${license.padEnd(13)} ${about}`)
    return
  }
  const server = SERVERS.find(({ name }) => name === positionals.join(' '))
  if (server === undefined)
    throw new UsageError(`NAME must be one of: ${SERVERS.map(({ name }) => name).join(', ')}`)
  const [problem] = await install([server])
  if (problem !== undefined)
    throw new Unavailable(`Cannot install ${server.name}: ${problem.reason}`)
  if (options.install !== true) await run(server, options)
}

function parse() {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const
  const values = { port: text, dir: text, target: text, members: text }
  const flags = { 'with-stdin': flag, install: flag, list: flag }
  try {
    return parseArgs({ allowPositionals: true, options: { ...values, ...flags } })
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error))
  }
}

/** Runs the server until a signal or the end of standard input. Throws if it does not start, or exits unexpectedly. */
async function run(server: Server, options: Options): Promise<void> {
  const { name } = server
  const dir = resolve(options.dir ?? mkdtempSync(join(tmpdir(), `raftway-${name}-`)))
  mkdirSync(dir, { recursive: true })
  const processes = new Processes(dir)
  const stopped = new Promise<null>((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(signal, () => resolve(null))
    if (options['with-stdin'] === true) process.stdin.on('end', () => resolve(null)).resume()
  })
  try {
    const port = options.port === undefined ? await freePort() : await unused(Number(options.port))
    const started = server.start({
      home: homeOf(server),
      dir,
      port,
      target: options.target === undefined ? null : new URL(options.target),
      members: Number(options.members ?? 1),
      processes,
      freePort: () => freePort().then((other) => (other === port ? freePort() : other)),
    })
    const details = await Promise.race([started, stopped])
    if (details === null) return
    console.log(JSON.stringify({ name, port, ...details }))
    const failure = await Promise.race([processes.ended, stopped])
    if (failure !== null) throw new Error(failure)
  } finally {
    await processes.stop()
    if (options.dir === undefined) rmSync(dir, { recursive: true, force: true })
    process.stdin.destroy()
  }
}

/** Throws if another process listens on the port. Otherwise the readiness check would mistake it for the server. */
async function unused(port: number): Promise<number> {
  const probe = createServer().listen(port, '127.0.0.1')
  await once(probe, 'listening')
  await once(probe.close(), 'close')
  return port
}
