import { existsSync, readdirSync } from 'node:fs'
import * as nodeModule from 'node:module'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { describeError, RaftwayError } from '../errors.ts'
import { registered } from '../registry.ts'

/** Operators' own plugins import `declarePlugin` and the types from here, whatever folder they are in. */
const SPECIFIER = 'raftway/plugin'
const EXTENSIONS = ['.ts', '.js', '.mjs']

/**
 * Folder of the operator's own plugins, or null. The option `--plugins` sets this environment variable, so that all
 * threads of the process load the same plugins.
 */
const folder = process.env['RAFTWAY_PLUGINS'] || null

const { pluginApi } = registered()
if (folder !== null && pluginApi !== undefined) {
  nodeModule.registerHooks({
    resolve: (specifier, context, next) =>
      specifier === SPECIFIER ? { url: pluginApi(), shortCircuit: true } : next(specifier, context),
  })
}

/** The operator's own plugins, named by their folders. Throws PLUGIN_UNUSABLE if the folder cannot be read. */
export const OWN_NAMES: readonly string[] = folder === null ? [] : namesIn(folder)

/** Returns the URL of a file of an own plugin. Throws PLUGIN_UNUSABLE if it is missing. */
export function ownFile(name: string, file: 'options' | 'plugin'): string {
  const url = findOwnFile(name, file)
  if (url !== null) return url
  const path = join(resolve(folder ?? ''), name, file)
  const detail = `--plugins: the plugin "${name}" has no ${path}.ts, and no .js or .mjs either`
  throw new RaftwayError('PLUGIN_UNUSABLE', detail)
}

/** Returns the URL of an optional file of an own plugin, or null. */
export function findOwnFile(name: string, file: string): string | null {
  const base = join(resolve(folder ?? ''), name, file)
  const found = EXTENSIONS.map((extension) => base + extension).find((path) => existsSync(path))
  return found === undefined ? null : pathToFileURL(found).href
}

function namesIn(path: string): readonly string[] {
  try {
    return readdirSync(path, { withFileTypes: true })
      .filter(
        (entry) => !entry.isFile() && !entry.name.startsWith('.') && entry.name !== 'node_modules',
      )
      .map(({ name }) => name)
      .toSorted()
  } catch (error) {
    const detail = `--plugins: the folder ${path} cannot be read: ${describeError(error)}`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail, { cause: error })
  }
}
