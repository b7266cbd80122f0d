import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, beforeAll, type TestContext } from 'vitest'
import { freePort } from '../free-port.ts'
import { isInstalled } from '../install/recipe.ts'
import { skipWithout } from '../skips/needs.ts'
import { SERVERS } from './list.ts'

const MAIN = join(import.meta.dirname, 'main.ts')
/** Longer than the limit in processes.ts, whose error includes the server's output. */
const START_MS_MAX = 240_000

/** `url`, `port`, and the other fields that README.md lists for the server. */
type ServerInfo = Readonly<Record<string, string>>

export type SharedServer = {
  /** Null if the server is not installed. */
  info(): ServerInfo | null
  /** Returns the running server. Skips the test, with the reason, if the server is not installed. */
  of(context: TestContext): ServerInfo
  /** Stops the server. It keeps its port, and with `--dir` its data. */
  stop(): Promise<void>
  start(): Promise<void>
}

/** Starts a server before the tests of a file, and stops it afterwards. Installs nothing, because that may take minutes. */
export function sharedServer(name: string, options: readonly string[] = []): SharedServer {
  const recipe = SERVERS.find((server) => server.name === name)
  if (recipe === undefined) throw new Error(`test/servers has no server named ${name}`)
  let info: ServerInfo | null = null
  let end: (() => Promise<void>) | null = null
  const start = async (): Promise<void> => {
    if (!isInstalled(recipe)) return
    // This process reserves the port, so that it stays free while the server is stopped.
    const port = String(info?.['port'] ?? (await freePort()))
    const args = [MAIN, name, '--with-stdin', '--port', port, ...options]
    const server = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] })
    const ended = once(server, 'exit')
    end = async () => {
      server.stdin.destroy()
      await ended
    }
    const ready = once(createInterface(server.stdout), 'line')
    const [line] = (await Promise.race([ready, ended])) as unknown[]
    if (typeof line !== 'string')
      throw new Error(`${name} did not start: exit code ${String(line)}`)
    info = JSON.parse(line) as ServerInfo
  }
  const stop = async (): Promise<void> => {
    await end?.()
    end = null
  }
  beforeAll(start, START_MS_MAX)
  afterAll(stop, START_MS_MAX)
  return { info: () => info, of: (context) => info ?? skipWithout(name, context), start, stop }
}
