import { z } from 'zod'
import type { Plugins, ProtocolName } from './registry.ts'
import { pluginDeclarations } from './declared.ts'
import { lazy } from '../base/lazy.ts'

/** The schema of each built-in plugin that definitions can use. */
type Options = {
  readonly [
    Name in keyof Plugins as Name extends ProtocolName ? never : Name
  ]: Plugins[Name] extends { options?: infer Schema extends z.ZodType } ? Schema : never
}

/** The name of a plugin of this build that definitions can use. */
export type PluginName = keyof Options

/** The options schema of every plugin. */
const optionSchemas = lazy(
  () =>
    Object.fromEntries(
      [...pluginDeclarations()].map(([name, { options, summary, example, group = 'Other' }]) => [
        name,
        options.meta({
          description: summary,
          ...(example !== undefined && { examples: [example] }),
          'x-group': group,
        }),
      ]),
    ) as unknown as Options, // Own plugins have no static types.
)

type OrOff<T extends Readonly<Record<string, z.ZodType>>> = {
  [K in keyof T]: z.ZodUnion<readonly [T[K], z.ZodLiteral<false>]>
}

/** The plugins of Defaults, by name. */
export const pluginsSchema = lazy(() => open(z.strictObject(optionSchemas()).partial()))

const optionSchemasOrOff = lazy(
  () =>
    Object.fromEntries(
      Object.entries<z.ZodType>(optionSchemas()).map(([name, schema]) => [
        name,
        z.union([schema, z.literal(false)]).describe(schema.description ?? ''),
      ]),
    ) as OrOff<Options>, // Has the same keys.
)

/** The plugins of an API or a route, by name. `false` disables a plugin of Defaults or of the API. */
export const pluginsOrOffSchema = lazy(() => open(z.strictObject(optionSchemasOrOff()).partial()))

/** The plugins that apply to a route: its own, and those of its API and of Defaults that it does not replace. */
export type PluginSet = z.infer<ReturnType<typeof pluginsSchema>>

/** The plugin settings of an API or a route. */
export type PluginsOrOff = z.infer<ReturnType<typeof pluginsOrOffSchema>>

/** Lets the type accept the names of operators' plugins, which the schema knows only at run time. */
function open<Shape extends z.ZodRawShape>(
  schema: z.ZodObject<Shape>,
): z.ZodObject<Shape, z.core.$loose> {
  return schema
}
