import { mkdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { z } from 'zod'
import { parseNodeUrl } from '../client/transport.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { CommandFailure, UsageError } from '../command/failures.ts'
import { describeFileError } from '#shared/base/errors.ts'
import { ifExists, replaceFile } from '#shared/process/files.ts'
import { tryParseJson } from '#shared/text/json.ts'
import { suggest } from '#shared/text/suggest.ts'

type Env = Terminal['env']

/** The built-in context: a node on this machine, without a saved token. */
export const DEFAULT_CONTEXT = { name: 'default', control: 'http://127.0.0.1:7400' } as const

const contextSchema = z.object({
  name: z.string(),
  control: z.string(),
  token: z.string().optional(),
  /** Trusted authorities as PEM. */
  ca: z.string().optional(),
})

const fileSchema = z.object({ current: z.string(), contexts: z.array(contextSchema) })

/** A cluster, and the credentials for it. */
export type Context = z.infer<typeof contextSchema>

/** The saved contexts, and the name of the one that commands use. */
export type Contexts = z.infer<typeof fileSchema>

/** Returns the path of the file with the contexts, or null if the environment has no folder for it. */
export function contextsPath(env: Env): string | null {
  const { RAFTWAY_CONFIG_DIR: own, XDG_CONFIG_HOME: xdg, HOME: home } = env
  const folder = own || (xdg && join(xdg, 'raftway')) || (home && join(home, '.config/raftway'))
  return folder ? join(folder, 'contexts.json') : null
}

/** Reads the saved contexts. Throws CommandFailure if the file is unreadable or damaged: the default might be the wrong cluster. */
export async function readContexts(env: Env): Promise<Contexts> {
  const path = contextsPath(env)
  const text = path && (await ifExists(readFile(path, 'utf8')).catch(fileFailure('read', path)))
  if (text === null) return { current: DEFAULT_CONTEXT.name, contexts: [] }
  const { data } = fileSchema.safeParse(tryParseJson(text))
  if (data !== undefined) return data
  // A parser's message could quote a token.
  throw new CommandFailure(
    EXIT.error,
    `${path} is damaged: repair it, or delete it and log in again`,
  )
}

/** Replaces the file atomically, readable only by its owner. Returns its path. Throws CommandFailure. */
export async function writeContexts(env: Env, contexts: Contexts): Promise<string> {
  const path = contextsPath(env)
  if (path === null)
    throw new CommandFailure(EXIT.error, 'cannot save contexts: set HOME or RAFTWAY_CONFIG_DIR')
  await mkdir(dirname(path), { recursive: true, mode: 0o700 })
    .then(() => replaceFile(path, `${JSON.stringify(contexts, null, 2)}\n`))
    .catch(fileFailure('write', path))
  return path
}

/** Returns the built-in context and the saved ones. */
export function allContexts({ contexts }: Contexts): readonly Context[] {
  return [DEFAULT_CONTEXT, ...contexts]
}

/** Returns the context with this name. Throws CommandFailure with a suggestion. */
export function findContext(saved: Contexts, name: string): Context {
  const found = allContexts(saved).find((context) => context.name === name)
  if (found !== undefined) return found
  const meant = suggest(
    name,
    allContexts(saved).map((context) => context.name),
  )
  const remedy = meant === null ? '. See: raftway context list' : `, did you mean "${meant}"?`
  throw new CommandFailure(EXIT.notFound, `there is no context "${name}"${remedy}`)
}

/** Parses the URLs of `--control`, or of `given`. `HOST:PORT` alone means http. Throws UsageError. */
export function readControlUrls(text: string, given = '--control'): readonly string[] {
  const urls = text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '')
  if (urls.length === 0) throw new UsageError(`${given} contains no URL`)
  return urls.map((part) => {
    const origin = parseNodeUrl(part)
    if (origin !== null) return origin
    throw new UsageError(`${given} must be http://HOST:PORT, not "${part}"`)
  })
}

function fileFailure(verb: string, path: string): (error: unknown) => never {
  return (error) => {
    throw new CommandFailure(
      EXIT.error,
      `cannot ${verb} ${path}: ${describeFileError(error)}`,
      error,
    )
  }
}
