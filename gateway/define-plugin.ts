import type { PluginForm } from '#shared/registry/form.ts'
import type { z } from 'zod'
import type {
  DefinitionRules,
  DocumentRules,
  Plugin,
  PluginFacts,
} from '#shared/registry/plugin.ts'
import type { PluginService, SetupFunction } from './request/phases/plugin.ts'

type Declarations = Pick<PluginFacts, 'name' | 'errors' | 'fields' | 'metrics' | 'protocol'>

/** The argument of `definePlugin`. `Own` has the members whose exact types matter. */
type PluginInput<Schema extends z.ZodType, Own extends Declarations> = Omit<
  PluginFacts,
  keyof Declarations
> &
  Own & {
    /** The zod schema of its options. Default: it has none. */
    readonly options?: Schema
    /** Options for the reference page and the console. */
    readonly example?: NoInfer<z.input<Schema>>
    readonly documents?: DocumentRules
    /** The console's form for its most common options. Default: one that is generated from the schema. */
    readonly form?: PluginForm
    /** What its options mean for the rest of a definition: the Secrets, Upstreams and headers that they name. */
    readonly definition?: DefinitionRules<NoInfer<z.output<Schema>>>
    /** Returns its phases. Runs in each worker, once for all routes with the same plugins, and again when they change. */
    readonly setup?: SetupFunction<NoInfer<z.output<Schema>>, NoInfer<Own>>
    /** State that outlives `setup`, from `defineService`. */
    readonly service?: Pick<PluginService<never, never, object>, 'inWorker'>
    /**
     * Modules with the larger parts, which load only where they are needed: gateways start faster without zod, and without the code of
     * unused plugins. `options` exports `schema`, and may export `example`, `form` and `documents`. The others export the member of their name.
     */
    readonly load?: {
      readonly options?: () => Promise<{ readonly schema: Schema; readonly form?: PluginForm }>
      readonly setup?: () => Promise<object>
      readonly service?: () => Promise<object>
      /** For an authenticator: exports `testCredentials`, so that cases of `raftway test` can call as a Consumer. Gateways never load it. */
      readonly testCredentials?: () => Promise<{ readonly testCredentials: object }>
    }
  }

/**
 * Defines a plugin. Export the result as the default of a file in the folder of `--plugins`.
 *
 * @example
 * export default definePlugin({
 *   name: 'tenant',
 *   options: z.strictObject({ header: z.string() }),
 *   errors: { TENANT_MISSING: { status: 400, message: 'the tenant header is missing' } },
 *   setup: ({ header }, { refuse }) => ({
 *     request: ({ request }) => (request.headers.has(header) ? undefined : refuse('TENANT_MISSING')),
 *   }),
 * })
 */
export function definePlugin<
  const Name extends string,
  Schema extends z.ZodType = z.ZodObject<{}, z.core.$strict>,
  const Errors extends NonNullable<PluginFacts['errors']> = {},
  const Fields extends NonNullable<PluginFacts['fields']> = {},
  const Metrics extends NonNullable<PluginFacts['metrics']> = {},
  Protocol extends NonNullable<PluginFacts['protocol']> = never,
>(
  plugin: PluginInput<
    Schema,
    {
      readonly name: Name
      readonly errors?: Errors
      readonly fields?: Fields
      readonly metrics?: Metrics
      readonly protocol?: Protocol
    }
  >,
): Omit<Plugin, keyof Declarations | 'options'> & {
  readonly name: Name
  readonly options?: Schema
  readonly errors: Errors
  readonly fields: Fields
  readonly metrics: Metrics
  readonly protocol?: Protocol
} {
  // A section that is missing has the type `{}`.
  return { errors: {} as Errors, fields: {} as Fields, metrics: {} as Metrics, ...plugin }
}
