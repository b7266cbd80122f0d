// @internal For built-in plugins. It may change in any release.
// What the file with `definePlugin` needs if it loads the rest on demand. It is small, because every process loads that file.

// Defining a plugin
export { definePlugin } from '#gateway/define-plugin.ts'
export { regexesIn } from './define/regexes.ts'
export { keptHeaders } from './define/kept-headers.ts'
export { secretsIn } from '#shared/text/value-template.ts'
export type {
  ApiToCheck,
  DocumentCheck,
  DocumentRules,
  NamedSecret,
  RequestToExplain,
} from '#shared/registry/plugin.ts'
