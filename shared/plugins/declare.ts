import type { z } from 'zod'
import type { ErrorCode, Issue } from '../errors.ts'
import type { Feature } from '../features.ts'

/** The groups of the built-in plugins, in the order of the console's catalog. */
export const PLUGIN_GROUPS: readonly string[] = [
  'Authentication',
  'Access control',
  'Limits',
  'Performance',
  'Transformation',
  'API lifecycle',
  'AI',
]

/** Describes a plugin to nodes, the schema command and the reference pages. */
export type PluginDeclaration<Options extends z.ZodType = z.ZodType> = {
  /** Its name in definitions and the name of its folder. */
  readonly name: string
  /** Its heading in the console's catalog: one of PLUGIN_GROUPS, or a new one. Default: `Other`. */
  readonly group?: string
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
  /** Creates the check for the manifest's `documentOptions` and `schemaOptions`. Called once per definition. */
  readonly createDocumentCheck?: () => DocumentCheck
  /** Removes what the plugin does not need from the JSON text of a document. Called if the definition is too large. May throw. */
  readonly shrinkDocument?: (text: string) => string
  /** The option whose text `selectFromDocument` gets. Default: the first of the manifest's `documentOptions`. */
  readonly documentOption?: string
  /**
   * Like `shrinkDocument`, but always called, with the options as they were written. Returns the new text and a description of what
   * it keeps, or null to leave the text as it is. It must not change its own result.
   */
  readonly selectFromDocument?: (
    text: string,
    options: unknown,
  ) => { readonly text: string; readonly kept: string } | null
}

/** Returns the issues of one document, and adds tolerated flaws to `notes`. Yields often, so that a node stays responsive. */
export type DocumentCheck = (
  document: { readonly value: unknown; readonly isSchema: boolean; readonly options: unknown },
  notes: Issue[],
) => Generator<undefined, readonly Issue[]>

/** Declares a plugin. `options.ts` in its folder exports the result as `declaration`. */
export function declarePlugin<Options extends z.ZodType>(
  declaration: PluginDeclaration<Options>,
): PluginDeclaration<Options> {
  return declaration
}
