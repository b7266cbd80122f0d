import { Worker, type WorkerOptions } from 'node:worker_threads'
import { entryFile, findEntryPoint } from '#shared/registry/entry-file.ts'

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
  const isBuiltIn = base.startsWith(BUILT_IN)
  const file = isBuiltIn ? entryFile(path, base) : new URL(path, base)
  // A thread of the bundle has only the names that it imports. Any other loads whole entries, which need the list of plugins.
  if (isBuiltIn && !file.href.endsWith('.ts')) return new Worker(file, options)
  return new Worker(findEntryPoint('plugin-thread'), { ...options, argv: [file.href] })
}
