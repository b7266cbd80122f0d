import { catalog } from '#shared/registry/catalog.ts'
import { listOptionsByFormat } from '#shared/registry/sections.ts'
import { lazy } from '#shared/base/lazy.ts'
import { isUtf8 } from 'node:buffer'
import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { RaftwayError, type Issue } from '#shared/base/errors.ts'
import { runInSlices } from '#shared/process/slices.ts'
import { TenantQueue } from '#shared/process/tenant-queue.ts'
import { BadJson, parseJsonInSteps } from '#shared/text/json-in-steps.ts'
import { kindDocuments } from '#shared/definitions/embedded/documents.ts'
import { foreignDocumentsIn, withPart } from '#shared/definitions/embedded/foreign-documents.ts'
import { entryFile } from '#shared/registry/entry-file.ts'
import type { FromYamlThread, ToYamlThread } from './yaml-thread.ts'

export type BodySyntax = 'json' | 'yaml'

/**
 * Parses the bytes of a body. Returns undefined for an empty one. Throws MALFORMED_BODY with line and column, also for
 * invalid UTF-8, repeated members, and nesting deeper than BODY_DEPTH_MAX. YAML waits for the turn of `tenant`.
 */
export async function parseBody(bytes: Buffer, syntax: BodySyntax, tenant = ''): Promise<unknown> {
  if (!isUtf8(bytes)) throw new RaftwayError('MALFORMED_BODY', 'The body is not UTF-8.')
  const given = bytes.toString('utf8')
  const text = given.startsWith('\uFEFF') ? given.slice(1) : given
  if (text.trim() === '') return undefined
  const json = syntax === 'json' ? text : await convertToJson(text, tenant)
  try {
    const value = await runInSlices(parseJsonInSteps(json))
    return documentNames().test(json) ? await withJsonDocuments(value, tenant) : value
  } catch (error) {
    if (!(error instanceof BadJson)) throw error
    const { at, message } = error
    throw at === null ? refused(message) : malformed([{ ...placeIn(json, at), message }])
  }
}

/** Few bodies contain documents or schemas, and only those are searched. The text of each has the name of such an option or its plugin. */
const documentNames = lazy(() => {
  const ofPlugins = [...catalog().rules.keys()].flatMap((plugin) =>
    listOptionsByFormat(plugin, 'json-schema').length > 0
      ? plugin
      : listOptionsByFormat(plugin, 'json'),
  )
  const names = [...kindDocuments(), ...ofPlugins].map((name) => RegExp.escape(name))
  return new RegExp(`"(${names.join('|')})"`)
})

async function convertToJson(yaml: string, tenant: string): Promise<string> {
  const read = await readYaml(yaml, 'short', tenant)
  if ('json' in read) return read.json
  throw 'faults' in read ? malformed(read.faults) : refused(read.refusal)
}

type Position = { readonly line: number; readonly column: number }
type Fault = Position & { readonly message: string }

function placeIn(text: string, at: number): Position {
  let line = 1
  let begin = 0
  for (let end = text.indexOf('\n'); end !== -1 && end < at; end = text.indexOf('\n', begin)) {
    line++
    begin = end + 1
  }
  return { line, column: at - begin + 1 }
}

function malformed(faults: readonly Fault[]): RaftwayError {
  const issues: Issue[] = faults.map(({ line, column, message }) => ({
    path: `line ${line}, column ${column}`,
    message,
  }))
  const { line = 1, column = 1, message = 'is not well-formed' } = faults[0] ?? {}
  const detail = `The body is not well-formed at line ${line}, column ${column}: ${message}.`
  return new RaftwayError('MALFORMED_BODY', detail, { issues, extra: { line, column } })
}

/** An error that concerns the whole body. */
function refused(message: string): RaftwayError {
  return new RaftwayError('MALFORMED_BODY', `The body ${message}.`, {
    issues: [{ path: '', message }],
  })
}

/**
 * Turns the documents and JSON Schemas in a body from YAML into JSON, in another thread. Rejects with INVALID_DEFINITION if one is
 * not well-formed, and with BODY_TOO_LARGE if one is too long for YAML.
 */
async function withJsonDocuments(body: unknown, tenant: string): Promise<unknown> {
  let value = body
  const issues: Issue[] = []
  for (const document of foreignDocumentsIn(body)) {
    const { path, text, isSchema } = document
    const read = await readYaml(text, 'lines', tenant)
    if ('json' in read) {
      const part = isSchema ? await runInSlices(parseJsonInSteps(read.json)) : read.json
      value = withPart(value, path, part)
    } else issues.push({ path: path.join('.'), message: describeSyntaxError(read) })
  }
  if (issues.length === 0) return value
  const detail = 'A document in the body is neither JSON nor YAML; nothing was changed.'
  throw new RaftwayError('INVALID_DEFINITION', detail, { issues })
}

function describeSyntaxError(
  read: Exclude<Awaited<ReturnType<typeof readYaml>>, { json: string }>,
): string {
  if ('refusal' in read) return read.refusal
  const [{ line, column, message } = { line: 1, column: 1, message: 'is not well-formed' }] =
    read.faults
  return `line ${line}, column ${column}: ${message}`
}

/**
 * Size of a YAML body. YAML takes a hundred times as long to parse as JSON, so larger bodies must be JSON.
 * @limit Cluster and admin API
 */
const YAML_BODY_BYTES_MAX = 128 * 1024
/** Time limit for parsing one body, and the number of bodies of one team that may be queued. */
const YAML_BODY_MS_MAX = 10_000
const YAML_BODIES_WAITING_MAX = 16

const THREAD_MIB_MAX = 256
/** The thread exits after being idle for this long. */
const THREAD_REST_MS = 10_000

let thread: Worker | null = null
let rest: NodeJS.Timeout | undefined
const QUEUE = new TenantQueue(YAML_BODIES_WAITING_MAX)

/**
 * Converts a YAML text to JSON in another thread, one text at a time: the largest allowed body may take seconds.
 * Rejects with BODY_TOO_LARGE or OVERLOADED.
 */
async function readYaml(
  text: string,
  layout: ToYamlThread['layout'],
  tenant: string,
): Promise<FromYamlThread> {
  if (Buffer.byteLength(text) > YAML_BODY_BYTES_MAX) {
    const detail = `A YAML body must not exceed ${YAML_BODY_BYTES_MAX} bytes (YAML_BODY_BYTES_MAX); send larger bodies as JSON.`
    throw new RaftwayError('BODY_TOO_LARGE', detail)
  }
  const read = QUEUE.add(tenant, 1, () => readInThread({ text, layout }))
  if (read !== null) return read
  const detail = `${YAML_BODIES_WAITING_MAX} YAML bodies are waiting to be parsed (YAML_BODIES_WAITING_MAX); send JSON, or try again.`
  throw new RaftwayError('OVERLOADED', detail)
}

async function readInThread(message: ToYamlThread): Promise<FromYamlThread> {
  thread ??= new Worker(entryFile('./yaml-thread.ts', import.meta.url), {
    name: 'raftway yaml',
    resourceLimits: { maxOldGenerationSizeMb: THREAD_MIB_MAX },
  })
  clearTimeout(rest)
  thread.ref()
  thread.postMessage(message, [])
  try {
    const signal = AbortSignal.timeout(YAML_BODY_MS_MAX)
    const [result] = (await once(thread, 'message', { signal })) as [FromYamlThread]
    // Keeps the thread for later, because starting one takes 0.1 s of processor time.
    thread.unref()
    rest = setTimeout(endThread, THREAD_REST_MS).unref()
    return result
  } catch (error) {
    endThread()
    if (!isTooMuch(error)) throw error
    return { refusal: 'takes too long to parse as YAML: send it as JSON' }
  }
}

function endThread(): void {
  void thread?.terminate()
  thread = null
}

function isTooMuch(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  return (
    error.name === 'AbortError' || ('code' in error && error.code === 'ERR_WORKER_OUT_OF_MEMORY')
  )
}
