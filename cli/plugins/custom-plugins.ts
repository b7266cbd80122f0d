import { existsSync, readdirSync, statSync } from 'node:fs'
import * as nodeModule from 'node:module'
import { join, parse, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { CORE_KINDS } from '#shared/definitions/kinds.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import { recordFields } from '#shared/records/access-record.ts'
import { addCustomExtensions, registered } from '#shared/registry/registry.ts'
import { isObject } from '#shared/text/json.ts'
import { addCustomPlugins, hasPlugin, listBuiltInPlugins } from '#shared/registry/catalog.ts'
import { guardKinds, loadKindSchemas } from '#shared/registry/custom-kinds.ts'
import {
  PLUGIN_ROLES,
  PLUGIN_STAGES,
  type Plugin,
  type PluginError,
} from '#shared/registry/plugin.ts'
import { isText } from '#shared/registry/sections.ts'
import { isExtension, type Extension } from '#shared/registry/extension.ts'
import { checkExtension, checkKindsAreFree, checkNeeds } from './custom-extensions.ts'

/** The form of a plugin's name: kebab-case, with at most 64 characters. */
export const PLUGIN_NAME = /^(?!.{65})[a-z][a-z0-9]*(-[a-z0-9]+)*$/

const ENDINGS = ['.ts', '.js', '.mjs']
const MEMBERS =
  `name summary group since codes commands stage refuses role replacesBuiltIn ownLimits appliesWithoutRoute errors fields metrics flags
  cookies options example form documents definition setup service load`.split(/\s+/)

/**
 * Adds the plugins and extensions in the folder RAFTWAY_PLUGINS. The option `--plugins` sets this variable, so that all threads and child
 * processes load the same ones. Each is a file, or `plugin.ts` or `extension.ts` in a subfolder. Throws PLUGIN_UNUSABLE if one is invalid.
 */
export async function loadCustomPlugins(): Promise<void> {
  const folder = process.env['RAFTWAY_PLUGINS']
  if (!folder) return
  provideEntries()
  const plugins: Plugin[] = []
  const extensions = new Map<string, Extension>()
  for (const [name, file] of listPlugins(resolve(folder))) {
    await checkFile(file, async () => {
      const module: { default?: unknown } = await import(pathToFileURL(file).href)
      const value = checkExport(module.default, name)
      if (isExtension(value)) {
        checkExtension(value, [...extensions.values()])
        // Its plugins are an operator's too, which gateways trust less than built-in ones.
        extensions.set(file, { ...value, kinds: guardKinds(value.kinds ?? {}), plugins: [] })
      }
      for (const plugin of isExtension(value) ? (value.plugins ?? []) : [value]) {
        if ([...listBuiltInPlugins(), ...plugins].some((other) => other.name === plugin.name))
          throw new Error(
            `there is already a plugin with this name, "${plugin.name}": rename yours`,
          )
        checkPlugin(plugin)
        plugins.push(plugin)
      }
    })
  }
  const added = plugins.filter((plugin) => !hasPlugin(plugin))
  if (added.length > 0) addCustomPlugins(added)
  // An invalid field must stop the start, and not fail the first record.
  if (added.some(({ fields = {} }) => Object.keys(fields).length > 0)) recordFields()
  if (extensions.size === 0) return
  const all = [...extensions.values()]
  for (const [file, extension] of extensions)
    await checkFile(file, () => checkNeeds(extension, all, [...listBuiltInPlugins(), ...plugins]))
  addCustomExtensions(all)
  for (const [file, extension] of extensions) {
    await checkFile(file, () => checkKindsAreFree(extension, CORE_KINDS))
    await checkFile(file, () => loadKindSchemas(extension.kinds ?? {}))
  }
}

/** Adds the file to the message of an exception. */
async function checkFile(file: string, check: () => Promise<void> | void): Promise<void> {
  try {
    await check()
  } catch (error) {
    const detail = `--plugins: ${file} cannot be loaded: ${describeError(error)}`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail, { cause: error })
  }
}

/** Plugins import the entries of this program, such as `raftway/plugin`, whatever folder they are in. They get its zod if they have none. */
export function provideEntries(): void {
  const { resolveEntry } = registered()
  nodeModule.registerHooks({
    resolve(specifier, context, next) {
      try {
        if (specifier === 'zod') return next(specifier, context)
      } catch {
        // The plugin has not installed it.
      }
      const url = resolveEntry?.(specifier) ?? null
      return url === null ? next(specifier, context) : { url, shortCircuit: true }
    },
  })
}

/** Returns the name and the main file of each plugin and extension, in alphabetical order. */
function listPlugins(folder: string): readonly (readonly [name: string, file: string])[] {
  try {
    return readdirSync(folder)
      .filter((entry) => !/^\.|^node_modules$|\.(test|spec|d|config)\.\w+$/.test(entry))
      .toSorted()
      .flatMap((entry) => {
        const path = join(folder, entry)
        const { ext, name } = parse(entry)
        if (!statSync(path).isDirectory())
          return ENDINGS.includes(ext) ? [[name, path] as const] : []
        const files = ['plugin', 'extension'].flatMap((main) =>
          ENDINGS.map((ending) => join(path, main + ending)),
        )
        return [[entry, files.find((file) => existsSync(file)) ?? join(path, 'plugin.ts')] as const]
      })
  } catch (error) {
    const detail = `--plugins: the folder ${folder} cannot be read: ${describeError(error)}`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail, { cause: error })
  }
}

function checkExport(value: unknown, name: string): Plugin | Extension {
  if (!isObject(value))
    throw new Error('its default export must be the result of definePlugin() or defineExtension()')
  if (value['name'] !== name)
    throw new Error(`its name must be "${name}", like that of its file or folder`)
  return value as Plugin // The caller checks its members.
}

/** Throws if a plugin is malformed: operators' plugins are not type-checked. The other sections are checked where they are used. */
export function checkPlugin(plugin: Plugin): void {
  const unknown = Object.keys(plugin).find((member) => !MEMBERS.includes(member))
  if (unknown !== undefined && ['kinds', 'node', 'supervisor', 'worker'].includes(unknown))
    throw new Error(
      `only an extension has "${unknown}": use defineExtension() from raftway/extension`,
    )
  if (unknown !== undefined) throw new Error(`"${unknown}" is not one of ${MEMBERS.join(', ')}`)
  if (!isText(plugin.name, PLUGIN_NAME))
    throw new Error('its name must be in kebab-case, with at most 64 characters')
  if (plugin.stage !== undefined && !PLUGIN_STAGES.includes(plugin.stage))
    throw new Error(`stage must be one of ${PLUGIN_STAGES.join(', ')}`)
  if (plugin.role !== undefined && !PLUGIN_ROLES.includes(plugin.role))
    throw new Error(`role must be one of ${PLUGIN_ROLES.join(', ')}`)
  if (typeof plugin.setup !== 'function' && plugin.load?.setup === undefined)
    throw new Error('it needs the function `setup`')
  for (const [code, error] of Object.entries(plugin.errors ?? {})) {
    const fault = findErrorFault(code, Object(error))
    if (fault !== null) throw new Error(`errors.${code}: ${fault}`)
  }
}

function findErrorFault(code: string, { status, message }: PluginError): string | null {
  if (!isText(code, /^[A-Z][A-Z0-9_]*$/)) return 'the code must be in capitals, like LOGIN_FAILED'
  if (!Number.isInteger(status) || status < 400 || status > 599) return 'status must be 400 to 599'
  return typeof message === 'string' ? null : 'message must be a string'
}
