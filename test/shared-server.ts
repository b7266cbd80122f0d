import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, beforeAll, type TestContext } from 'vitest'
import { until } from './gateway/support/until.ts'

/** Starts real servers. The folder stands beside the project, where there is one. */
const START = join(import.meta.dirname, '../../shared/servers/start')
const CACHE = join(
  process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'),
  'raftway-test-servers',
)
/** Servers from Debian packages, which are not in the cache. */
const PROGRAMS: Readonly<Record<string, string>> = {
  postgres: '/usr/lib/postgresql/15/bin/postgres',
  syslog: '/usr/sbin/rsyslogd',
}
const START_MS_MAX = 120_000

/** What a server says of itself. `url` and `port`, and more for some. */
type ServerInfo = Readonly<Record<string, string>>

export type SharedServer = {
  /** Null if the server is not on this machine. */
  info(): ServerInfo | null
  /** Returns the running server. Skips the test, with the reason, if it is not on this machine. */
  of(context: Pick<TestContext, 'skip'>): ServerInfo
  /** Ends the server, and keeps its data and port. */
  stop(): Promise<void>
  start(): Promise<void>
}

/** Starts a server before the tests of a file, and ends it afterwards. Installs nothing: that may take minutes. */
export function sharedServer(name: string, options: readonly string[] = []): SharedServer {
  let info: ServerInfo | null = null
  let end: (() => Promise<void>) | null = null
  const start = async (): Promise<void> => {
    if (!isInstalled(name)) return
    const again = info === null ? [] : ['--port', String(info['port'])]
    const server = spawn(START, [name, '--with-stdin', ...options, ...again], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    const ended = once(server, 'exit')
    const [line] = (await Promise.race([
      once(createInterface(server.stdout), 'line'),
      ended,
    ])) as unknown[]
    if (typeof line !== 'string')
      throw new Error(`${name} does not start: exit code ${String(line)}`)
    info = JSON.parse(line) as ServerInfo
    end = async () => {
      server.stdin.end()
      await ended
    }
    if (name === 'postgres') await untilPostgresServes(String(info['port']))
  }
  const stop = async (): Promise<void> => {
    await end?.()
    end = null
  }
  beforeAll(start, START_MS_MAX)
  afterAll(stop, START_MS_MAX)
  return {
    info: () => info,
    of: (context) =>
      info ?? context.skip(`${name} is missing: ../shared/servers/start ${name} --install`),
    start,
    stop,
  }
}

/** PostgreSQL opens its port before it takes logins. */
async function untilPostgresServes(port: string): Promise<void> {
  const isReady = (): boolean =>
    spawnSync('/usr/lib/postgresql/15/bin/pg_isready', ['-h', '127.0.0.1', '-p', port]).status === 0
  await until('PostgreSQL', isReady, START_MS_MAX)
}

function isInstalled(name: string): boolean {
  if (!existsSync(START)) return false
  const program = PROGRAMS[name]
  if (program !== undefined) return existsSync(program)
  const found = existsSync(CACHE) ? readdirSync(CACHE) : []
  return found.some((entry) => entry.startsWith(`${name}-`) && !/\.(lock|part)$/.test(entry))
}
