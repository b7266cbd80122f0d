/** Exit codes of commands. Scripts rely on them. */
export const EXIT = {
  ok: 0,
  error: 1,
  usage: 2,
  different: 3,
  conflict: 4,
  notFound: 5,
  unavailable: 6,
  denied: 7,
  invalid: 8,
} as const

export type ExitCode = (typeof EXIT)[keyof typeof EXIT]

/** Error codes whose HTTP status would give the wrong exit code. */
const BY_CODE: Readonly<Record<string, ExitCode>> = {
  UNREACHABLE: EXIT.unavailable,
  REVISION_COMPACTED: EXIT.notFound,
  IDEMPOTENCY_KEY_REUSED: EXIT.conflict,
}

const BY_STATUS: Readonly<Record<number, ExitCode>> = {
  400: EXIT.invalid,
  401: EXIT.denied,
  403: EXIT.denied,
  404: EXIT.notFound,
  409: EXIT.conflict,
  412: EXIT.conflict,
  413: EXIT.invalid,
  415: EXIT.invalid,
  422: EXIT.invalid,
  429: EXIT.denied,
  503: EXIT.unavailable,
  504: EXIT.unavailable,
}

/**
 * Returns the exit code for an error: by its code if listed above, otherwise by its HTTP status. 1 if both are unknown.
 */
export function toExitCode(problem: { readonly code: string; readonly status: number }): ExitCode {
  return BY_CODE[problem.code] ?? BY_STATUS[problem.status] ?? EXIT.error
}
