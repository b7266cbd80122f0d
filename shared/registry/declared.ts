import { z } from 'zod'
import { describeError, RaftwayError } from '../base/errors.ts'
import { catalog } from './catalog.ts'
import type { DocumentRules, Plugin } from './plugin.ts'
import { loadable } from '../base/lazy.ts'

/** A plugin with the parts that only nodes and the command line load. */
export type PluginDeclaration = Omit<Plugin, 'options'> &
  DocumentRules & { readonly options: z.ZodType }

type OptionsModule = Pick<Plugin, 'example' | 'documents' | 'form'> & {
  readonly schema?: z.ZodType
}

/** The plugins that definitions can use, by name, in their order. */
export const pluginDeclarations = loadable(
  'loadSchemas()',
  async (): Promise<ReadonlyMap<string, PluginDeclaration>> =>
    new Map(
      await Promise.all(
        catalog()
          .plugins.values()
          .filter(({ protocol }) => protocol === undefined)
          .map(async (plugin) => [plugin.name, await loadDeclaration(plugin)] as const),
      ),
    ),
)

async function loadDeclaration(plugin: Plugin): Promise<PluginDeclaration> {
  try {
    const loaded: OptionsModule | undefined = await plugin.load?.options?.()
    const { example, documents, form } = { ...plugin, ...loaded }
    const options = loaded === undefined ? (plugin.options ?? z.strictObject({})) : loaded.schema
    if (!(options instanceof z.ZodType))
      throw new Error(
        '`options`, or `schema` of the module in `load.options`, must be a zod schema',
      )
    if (loaded !== undefined && catalog().custom.includes(plugin.name) && changesInput(options))
      throw new Error(
        'gateways do not load the schema in `load.options`, so it cannot have defaults or transforms: move it to `options`',
      )
    return { ...plugin, ...documents, ...(form && { form }), example, options }
  } catch (error) {
    const detail = `the options of the plugin "${plugin.name}" cannot be loaded: ${describeError(error)}`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail, { cause: error })
  }
}

/** Whether a schema has a default or a transform at any depth. */
function changesInput(schema: z.ZodType): boolean {
  const changing = [z.ZodDefault, z.ZodPrefault, z.ZodCatch, z.ZodTransform]
  let isChanging = false
  // Converting a schema is zod's only public way to visit its parts.
  z.toJSONSchema(schema, {
    unrepresentable: 'any',
    override: ({ zodSchema }) => {
      isChanging ||= changing.some((type) => zodSchema instanceof type)
    },
  })
  return isChanging
}
