import { listSome } from '../text/phrases.ts'

const NAMED_MAX = 5

/** A reason why a write looks like an accident. */
export type Risk = {
  /** Such as `MASS_DELETION`. */
  readonly code: string
  /** Complete sentences. */
  readonly message: string
  /** All definitions in the write that cause it, such as `Api/shop`. */
  readonly definitions: readonly string[]
  /** For WITHDRAWN_BEFORE: the revision that withdrew the change. */
  readonly revision?: number
}

/** The members of the error CONFIRMATION_NEEDED. The same write passes with `confirm` in its query. */
export type RiskReport = { readonly risks: readonly Risk[]; readonly confirm: string }

/** Returns the risks in a problem document. Null for any other error than CONFIRMATION_NEEDED. */
export function readRisks(problem: Readonly<Record<string, unknown>>): RiskReport | null {
  const { code, risks, confirm } = problem
  const isReport =
    code === 'CONFIRMATION_NEEDED' && Array.isArray(risks) && typeof confirm === 'string'
  return isReport ? { risks, confirm } : null
}

/** The message of a confirmed write in the history. */
export function confirmedMessage(message: string | null, { risks, confirm }: RiskReport): string {
  const note = `confirmed ${[...new Set(risks.map(({ code }) => code))].join(', ')} with ${confirm}`
  return message === null ? note : `${message} (${note})`
}

/** Lists the first few names, and counts the others. */
export function abbreviateNames(names: readonly string[]): string {
  return listSome(names, NAMED_MAX)
}
