import { assert } from '../base/assert.ts'
import { registered } from './registry.ts'

/** The folder of the bundle, in which `import.meta.url` is always that of `main.js`. Null in a checkout. */
let bundle = import.meta.url.endsWith('.ts') ? null : new URL('./', import.meta.url)

/**
 * Returns the file with which a thread or a child process starts. `path` is its TypeScript source, relative to the caller's
 * `import.meta.url`. The bundle has a JavaScript file of the same name.
 */
export function entryFile(path: string, base: string): URL {
  return bundle === null
    ? new URL(path, base)
    : new URL(path.replace(/^.*\/(.+)\.ts$/, '$1.js'), bundle)
}

/** Returns the main file and the arguments for a thread or a child process that runs `file` with the plugins and extensions of this one. */
export function withModules(file: URL): { readonly main: URL; readonly argv: string[] } {
  return { main: findEntryPoint('thread'), argv: [file.href] }
}

/** Returns the main file of the command, or that of its threads. */
export function findEntryPoint(name: 'main' | 'thread' | 'plugin-thread'): URL {
  const url = registered().findEntryPoint?.(name)
  assert(url !== undefined, 'the entry points are registered')
  return url
}

/** Makes a checkout start its threads and child processes from a bundle of the same sources, which is faster. `folder` ends with a slash. */
export function startFromBundle(folder: URL): void {
  bundle = folder
}
