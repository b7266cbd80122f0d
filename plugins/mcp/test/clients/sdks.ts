import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, type TestContext } from 'vitest'
import { startNewMcpServer, startOldMcpServer } from '../real-mcp.ts'
import { programOf } from '#test/programs.ts'
import { skipWithout } from '#test/skips/needs.ts'
import { typescriptClient } from './typescript-client.ts'

export const SDKS = ['TypeScript', 'Python', 'Go'] as const
export type Sdk = (typeof SDKS)[number]

/** The version with sessions, and the one without. */
export const OLD = '2025-11-25'
export const NEW = '2026-07-28'
export type Version = typeof OLD | typeof NEW

/**
 * Runs a command in a client, and returns its result. A failure is a result that begins with `error: `.
 *
 *     connect URL VERSION KEY   the version that was agreed on. KEY goes into X-API-Key; `oauth` logs in
 *     list                      the names of all tools, with spaces between them
 *     call TOOL [ARGUMENTS]     the text of the result. ARGUMENTS is a JSON object
 *     listen                    subscribes to notifications, if the SDK does not do so itself
 *     news                      waits for the notification that tools have changed
 *     close
 *
 * Programs take `client` or `server NAME VERSION` as arguments. They read and write one line of JSON for each command, and end with
 * their input. A server writes its URL.
 */
export type Ask = (...words: readonly string[]) => Promise<string>

type Program = { readonly ask: Ask; readonly read: () => Promise<string>; stop(): Promise<void> }

/** Clients and servers for the tests of one file. Each process starts once, when a test first needs it. */
export function realSdks(): {
  /** The client is closed when the test ends. */
  readonly client: (sdk: Sdk, context: TestContext) => Ask
  /** Returns the URL of a server with the tools `search`, `read_page` and `delete_page`. Each returns `NAME TOOL`. */
  readonly server: (
    sdk: Sdk,
    name: string,
    version: Version,
    context: TestContext,
  ) => Promise<string>
} {
  const clients = new Map<Sdk, Ask>()
  const servers = new Map<string, Promise<string>>()
  const stops: (() => Promise<void>)[] = []
  afterAll(() => Promise.all(stops.map((stop) => stop())))
  const run = (sdk: Sdk, words: readonly string[], context: TestContext): Program => {
    const program =
      sdk === 'Go'
        ? startProgram(programOf('mcp-go') ?? skipWithout('mcp-go', context), words)
        : startProgram(programOf('python-sdks') ?? skipWithout('python-sdks', context), [
            join(import.meta.dirname, 'peer.py'),
            ...words,
          ])
    stops.push(() => program.stop())
    return program
  }
  const startHere = async (name: string, version: Version): Promise<string> => {
    const server = await (version === NEW ? startNewMcpServer : startOldMcpServer)(name)
    stops.push(() => server.close())
    return server.url
  }
  return {
    client(sdk, context) {
      const ask =
        clients.get(sdk) ??
        (sdk === 'TypeScript' ? typescriptClient() : run(sdk, ['client'], context).ask)
      clients.set(sdk, ask)
      context.onTestFinished(async ({ task }) => {
        // The client of a failed test may still wait for something.
        if (task.result?.state === 'fail') clients.delete(sdk)
        else await ask('close')
      })
      return ask
    },
    server(sdk, name, version, context) {
      const key = sdk === 'Python' ? `${sdk} ${name}` : `${sdk} ${name} ${version}`
      const url =
        servers.get(key) ??
        (sdk === 'TypeScript'
          ? startHere(name, version)
          : run(sdk, ['server', name, version], context).read())
      servers.set(key, url)
      return url
    },
  }
}

function startProgram(path: string, words: readonly string[]): Program {
  const child = spawn(path, words, { stdio: ['pipe', 'pipe', 'inherit'] })
  const exited = once(child, 'exit')
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const read = async (): Promise<string> => {
    const line = await lines.next()
    if (line.done === true) throw new Error(`${path} has ended`)
    return String(JSON.parse(line.value)).trim()
  }
  return {
    read,
    ask(...command) {
      child.stdin.write(`${JSON.stringify(command)}\n`)
      return read()
    },
    async stop() {
      child.kill('SIGKILL')
      await exited
    },
  }
}
