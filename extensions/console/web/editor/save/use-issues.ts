import { useEffect, useState } from 'preact/hooks'
import { canonicalJson } from '#shared/text/canonical-json.ts'
import { ApiError, type Issue } from '../../shell/api.ts'
import { identityIssues, extractIssues, tryWrite } from './write.ts'
import type { Kind } from '#shared/definitions/kinds.ts'

/** A pause in typing after which the node checks the definition, in milliseconds. */
const PAUSE_MS = 350

export type CheckState = {
  readonly issues: readonly Issue[]
  /** Why the node could not check it, such as a missing permission. */
  readonly error: ApiError | null
}

const NONE: CheckState = { issues: [], error: null }

/** Asks the node what is wrong with a definition, whenever it changes. Null: there is nothing to check. */
export function useIssues(
  value: unknown,
  identity: { readonly kind: Kind; readonly name: string | null },
): CheckState {
  const [state, setState] = useState(NONE)
  const text = value === null ? null : canonicalJson(value)
  const { kind, name } = identity
  useEffect(() => {
    if (text === null) {
      setState(NONE)
      return undefined
    }
    const own = identityIssues(value, { kind, name })
    if (own.length > 0) {
      setState({ issues: own, error: null })
      return undefined
    }
    let isOver = false
    const check = async (): Promise<void> => {
      const next = await tryWrite(value).then(
        () => NONE,
        (error: unknown) => stateAfter(error),
      )
      if (!isOver) setState(next)
    }
    const timer = setTimeout(() => void check(), PAUSE_MS)
    return () => {
      isOver = true
      clearTimeout(timer)
    }
  }, [text, kind, name])
  return state
}

function stateAfter(error: unknown): CheckState {
  if (!(error instanceof ApiError)) throw error
  const issues = extractIssues(error)
  return issues.length > 0 ? { issues, error: null } : { issues, error }
}
