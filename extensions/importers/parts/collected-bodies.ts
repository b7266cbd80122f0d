import type { PluginSet } from '#shared/registry/schema.ts'
import type { Remarks } from './remarks.ts'

/** nginx and Kong write large bodies to disk. `buffer` keeps them in memory. */
const COLLECTED_BYTES_MAX = 16 * 1_024 * 1_024

/**
 * Returns `buffer` for a route whose original collects request bodies, and notes the difference. It refuses nothing, and its memory is
 * bounded for each worker. The size limit of the route is a plugin of its own.
 */
export function collectedBodies(remarks: Remarks): PluginSet {
  remarks.note(
    'Request bodies are collected before they reach the target, except those above 16 MiB or without Content-Length. Some servers, ' +
      'such as Flask on gunicorn, take an incomplete upload for a whole one: remove `larger: stream` from `buffer` for them',
  )
  return { buffer: { bytesMax: COLLECTED_BYTES_MAX, larger: 'stream' } }
}
