// Types for definitions that are written in TypeScript. `raftway apply -f FILE.ts` runs such a file.
import type { BuiltInSpecs } from './config/generated/specs.ts'

// Writing definitions
/**
 * Returns its argument, and makes the compiler and the editor check it. The default export of a file is a definition, a list of
 * them, or a function that returns them.
 *
 * @example
 * export default ({ LIMIT }: Variables<'LIMIT'>) =>
 *   defineConfig({
 *     kind: 'Plan',
 *     name: 'free',
 *     spec: { quotas: [{ name: 'daily', limit: Number(LIMIT), period: 'day' }] },
 *   })
 */
export function defineConfig(
  definitions: Definition | readonly Definition[],
): Definition | readonly Definition[] {
  return definitions
}

/** A definition as it is written in a file. `Definition<'Api'>` is one of that kind. */
export type Definition<Kind extends keyof KindSpecs = keyof KindSpecs> = {
  [Each in Kind]: {
    readonly kind: Each
    /** 1 to 63 of a-z, 0-9, "." and "-". Unique within its kind. */
    readonly name: Each extends 'Defaults' ? 'default' : string
    /** The team that owns it. Omitted: its present team, or that of the token that writes it, or `default`. */
    readonly team?: string
    /** For an API, an Upstream, a Plan or a Secret: the other teams that may refer to it. `['*']`: all. */
    readonly sharedWith?: readonly string[]
    /** Pairs of text to select definitions by: `-l app=shop`. */
    readonly labels?: Readonly<Record<string, string>>
    readonly spec: KindSpecs[Each]
  }
}[Kind]

/** One element of `routes` of an API. */
export type ApiRoute = KindSpecs['Api']['routes'][number]

/** The values of `--environment`, `--variables` and `--env`. Reading one that is not set throws: test an optional one with `'NAME' in variables`. */
export type Variables<Name extends string = string> = Readonly<Record<Name, string>>
export type { TextOrFile } from './config/text.ts'

// Adding your own plugins and kinds
export type { PluginOptions } from './config/plugins.ts'

/** The type of `spec`, by kind. Add the kinds of your extensions with `declare module 'raftway/config'`. */
export interface KindSpecs extends BuiltInSpecs {}
