import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { localCall, type Call } from '#control-plane/api/calls.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { IMPORTS } from '../contracts.ts'
import { entryFile, withModules } from '#shared/registry/entry-file.ts'
import type { FromOpenApiThread } from './openapi-thread.ts'

const CONVERSION_MS_MAX = 30_000
const CONVERSION_HEAP_MIB_MAX = 256

/** Nodes that are converting a document. Each converts one at a time. */
const busy = new WeakSet<ApiContext>()

/** The admin calls of this extension. */
export const calls: readonly Call[] = [
  localCall(IMPORTS.convertOpenApi, async ({ api }, body) => {
    if (busy.has(api))
      throw new RaftwayError('OVERLOADED', 'This node is converting another document. Try again.')
    busy.add(api)
    const result = await convert(body).finally(() => busy.delete(api))
    if (!('fault' in result)) return result
    throw new RaftwayError('INVALID_REQUEST', 'The OpenAPI document cannot be imported.', {
      issues: [{ path: 'document', message: result.fault }],
    })
  }),
]

async function convert(workerData: object): Promise<FromOpenApiThread> {
  const { main, argv } = withModules(entryFile('./openapi-thread.ts', import.meta.url))
  const thread = new Worker(main, {
    argv,
    name: 'raftway import',
    workerData,
    resourceLimits: { maxOldGenerationSizeMb: CONVERSION_HEAP_MIB_MAX },
  })
  thread.unref()
  const signal = AbortSignal.timeout(CONVERSION_MS_MAX)
  try {
    const [result] = await once(thread, 'message', { signal })
    return result
  } catch (error) {
    if (!signal.aborted && Object(error).code !== 'ERR_WORKER_OUT_OF_MEMORY') throw error
    return { fault: 'is too large for a node: use `raftway import openapi`' }
  } finally {
    await thread.terminate()
  }
}
