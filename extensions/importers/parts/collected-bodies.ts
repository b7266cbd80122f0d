import type { PluginSet } from '../../../shared/plugins/schema.ts'
import type { Remarks } from './remarks.ts'

/** nginx and Kong write large bodies to disk. `buffer` keeps them in memory, so it is set only up to this size. */
const COLLECTED_BYTES_MAX = 16 * 1_024 * 1_024

/** Returns `buffer` for a route whose original collects request bodies. If its size limit is too high for that, adds a note instead. */
export function collectedBodies({ 'size-limit': limit }: PluginSet, remarks: Remarks): PluginSet {
  const bytesMax = limit ? (limit.bytes ?? Infinity) : Infinity
  if (bytesMax <= COLLECTED_BYTES_MAX) return { buffer: { bytesMax: Math.max(1, bytesMax) } }
  remarks.note(
    'Routes that accept request bodies of more than 16 MiB stream them to the target, instead of collecting them first. Some ' +
      'servers, such as Flask on gunicorn, take an incomplete upload for a whole one: add the plugin `buffer` for them',
  )
  return {}
}
