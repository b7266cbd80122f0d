import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { RaftwayError } from '../../../shared/errors.ts'
import type { FromYamlThread, ToYamlThread } from './yaml-thread.ts'

/**
 * Size of a YAML body. YAML takes a hundred times as long to parse as JSON, so larger bodies must be JSON.
 * @limit Cluster and admin API
 */
const YAML_BODY_BYTES_MAX = 128 * 1024
/** Time limit for parsing one body, and the number of bodies that may be queued. */
const YAML_BODY_MS_MAX = 10_000
const YAML_BODIES_WAITING_MAX = 16

// The compiled package contains only JavaScript.
const THREAD_FILE = import.meta.url.endsWith('.ts') ? './yaml-thread.ts' : './yaml-thread.js'
const THREAD_MIB_MAX = 256
/** The thread exits after being idle for this long. */
const THREAD_REST_MS = 10_000

let thread: Worker | null = null
let rest: NodeJS.Timeout | undefined
let newest: Promise<unknown> = Promise.resolve()
let waiting = 0

/**
 * Converts a YAML text to JSON in another thread, one text at a time: the largest allowed body may take seconds.
 * Rejects with BODY_TOO_LARGE or OVERLOADED.
 */
export async function readYaml(
  text: string,
  layout: ToYamlThread['layout'],
): Promise<FromYamlThread> {
  if (Buffer.byteLength(text) > YAML_BODY_BYTES_MAX) {
    const detail = `A YAML body must not exceed ${YAML_BODY_BYTES_MAX} bytes (YAML_BODY_BYTES_MAX); send larger bodies as JSON.`
    throw new RaftwayError('BODY_TOO_LARGE', detail)
  }
  if (waiting >= YAML_BODIES_WAITING_MAX) {
    const detail = `${YAML_BODIES_WAITING_MAX} YAML bodies are waiting to be parsed (YAML_BODIES_WAITING_MAX); send JSON, or try again.`
    throw new RaftwayError('OVERLOADED', detail)
  }
  waiting++
  const read = newest.then(() => readInThread({ text, layout }))
  // The next text does not depend on this result.
  newest = read.catch(() => {})
  try {
    return await read
  } finally {
    waiting--
  }
}

async function readInThread(message: ToYamlThread): Promise<FromYamlThread> {
  thread ??= new Worker(new URL(THREAD_FILE, import.meta.url), {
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
