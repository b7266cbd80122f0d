import type { z } from 'zod'
import type { ErrorCode } from '../errors.ts'
import type { Feature } from '../features.ts'

/** Describes a plugin to nodes, the schema command and the reference pages. */
export type PluginDeclaration<Options extends z.ZodType = z.ZodType> = {
  /** Its name in definitions and the name of its folder. */
  readonly name: string
  /** The feature level that all members need before the plugin may be used. Default: the first level. */
  readonly since?: Feature
  /** One sentence for the reference page. */
  readonly summary: string
  /** Example options for the reference page. A test parses them. */
  readonly example: z.input<Options>
  readonly options: Options
  /**
   * The codes of `shared/errors.ts` that the plugin refuses requests with, in alphabetical order. A test compares them
   * with the code.
   */
  readonly codes?: readonly ErrorCode[]
}

/** Declares a plugin. `options.ts` in its folder exports the result as `declaration`. */
export function declarePlugin<Options extends z.ZodType>(
  declaration: PluginDeclaration<Options>,
): PluginDeclaration<Options> {
  return declaration
}
