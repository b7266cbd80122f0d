import { createContext, Script, type Context } from 'node:vm'
import { memberOf } from '../../shared/text/json.ts'

/** Calls the function that the context holds. */
const CALL = new Script('work()')

let context: Context | null = null

/**
 * Runs work with a timeout of `ms` milliseconds, and returns null if it is aborted. Node can only interrupt scripts in a separate
 * context, so such a script calls the work. That costs 0.2 ms.
 */
export function withDeadline<T>(ms: number, work: () => T): { readonly result: T } | null {
  context ??= createContext({})
  context['work'] = work
  try {
    return { result: CALL.runInContext(context, { timeout: ms }) as T } // It returns what `work` returns.
  } catch (error) {
    if (!isTimeout(error)) throw error
    return null
  } finally {
    context['work'] = null
  }
}

/** The error belongs to the other context, so it is not an instance of this context's `Error`. */
function isTimeout(error: unknown): boolean {
  return memberOf(error, 'code') === 'ERR_SCRIPT_EXECUTION_TIMEOUT'
}
