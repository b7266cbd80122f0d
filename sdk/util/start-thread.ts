import { Worker, type WorkerOptions } from 'node:worker_threads'
import { entryFile, findEntryPoint } from '#shared/process/entry-file.ts'

/** The start of `import.meta.url` in built-in plugins. All modules of the bundle have the same URL. */
const BUILT_IN = import.meta.url.endsWith('.ts')
  ? import.meta.url.replace(/sdk\/util\/[^/]+$/, 'plugins/')
  : import.meta.url

/**
 * Starts a worker thread that can import the entries of `raftway`. `path` is its main file, relative to `base`. For a built-in plugin, the
 * name of that file must end in `-thread.ts`, so that the bundle includes it.
 *
 * @example
 * const thread = startThread('./hash-thread.ts', import.meta.url, { workerData: { rounds: 10 } })
 */
export function startThread(
  path: string,
  base: string,
  options: Omit<WorkerOptions, 'argv' | 'eval'> = {},
): Worker {
  if (base.startsWith(BUILT_IN)) return new Worker(entryFile(path, base), options)
  const argv = [new URL(path, base).href]
  return new Worker(findEntryPoint('plugin-thread'), { ...options, argv })
}
