import type { ErrorCode, Issue } from '#shared/base/errors.ts'

/**
 * A code of the reference of errors. `UNREACHABLE`: no node responded. `BAD_ANSWER`: the response is malformed. `HTTP_502` and the like:
 * the response is not from a node.
 */
export type ProblemCode = ErrorCode | 'UNREACHABLE' | 'BAD_ANSWER' | `HTTP_${number}`

/** An error from the control plane: a problem document, or no response. */
export class ApiProblem extends Error {
  override readonly name = 'ApiProblem'
  /** Stable: match on it, never on the message. */
  readonly code: ProblemCode
  /** 0 if no node responded. */
  readonly status: number
  /** Every mistake in the input, with its path. */
  readonly issues: readonly Issue[]
  /** The whole problem document. */
  readonly document: Readonly<Record<string, unknown>>

  constructor(problem: {
    readonly code: string
    readonly status: number
    readonly detail: string
    readonly issues?: readonly Issue[]
    readonly document?: Readonly<Record<string, unknown>>
    readonly cause?: unknown
  }) {
    super(problem.detail, problem.cause === undefined ? undefined : { cause: problem.cause })
    // A newer node may send a code that this version does not know.
    this.code = problem.code as ProblemCode
    this.status = problem.status
    this.issues = problem.issues ?? []
    this.document = problem.document ?? {
      code: problem.code,
      status: problem.status,
      detail: problem.detail,
    }
  }
}

/** Reads the error from a response: a problem document, or whatever a proxy sent. */
export function parseProblem(status: number, text: string): ApiProblem {
  let document: Readonly<Record<string, unknown>> = {}
  try {
    const parsed: unknown = JSON.parse(text)
    if (parsed !== null && typeof parsed === 'object') document = parsed as typeof document
  } catch {
    // Not from a node. Only the status is known.
  }
  const { code, detail, title, issues } = document
  const words = [detail, title].find((part) => typeof part === 'string' && part !== '')
  return new ApiProblem({
    code: typeof code === 'string' ? code : `HTTP_${status}`,
    status,
    detail: typeof words === 'string' ? words : `the response has status ${status}`,
    issues: Array.isArray(issues) ? issues.filter(isIssue) : [],
    document: { status, ...document },
  })
}

function isIssue(value: unknown): value is Issue {
  const issue = value as { path?: unknown; message?: unknown } | null
  return typeof issue?.path === 'string' && typeof issue.message === 'string'
}
