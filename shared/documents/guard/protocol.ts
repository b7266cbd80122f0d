import type { Issue } from '../../base/errors.ts'

/** A definition as JSON. The paths of its issues start with `at`. */
export type CompileRequest = { readonly text: string; readonly at: string }

/** The limit that a definition has exceeded. */
export type Limit = 'time' | 'step' | 'rules' | 'memory'

/** The result for one definition. A valid one is returned as canonical JSON. */
export type CompileResult =
  | { readonly type: 'valid'; readonly text: string }
  | { readonly type: 'invalid'; readonly issues: readonly Issue[] }
  | { readonly type: 'exceeded'; readonly limit: Limit }

/** `state` is `ready` in the first message, or the reason why the process has ended. `isSpent`: the process must not get another definition. */
export type FromCompiler =
  | { readonly state: string }
  | { readonly result: CompileResult; readonly isSpent: boolean }
