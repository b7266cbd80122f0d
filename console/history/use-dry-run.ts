import { useEffect, useState } from 'preact/hooks'
import type { WrittenMany } from '../../shared/api/common.ts'
import { call } from '../shell/api.ts'

/** Asks what a rollback would change, without doing it. */
export function useDryRun(revision: number): {
  readonly data: WrittenMany | null
  readonly error: unknown
} {
  const [state, setState] = useState<{ data: WrittenMany | null; error: unknown }>({
    data: null,
    error: null,
  })
  useEffect(() => {
    const abort = new AbortController()
    const ask = async (): Promise<void> => {
      try {
        const options = { json: { revision }, signal: abort.signal }
        const data = await call<WrittenMany>('POST v1/rollback?dryRun=true', options)
        setState({ data, error: null })
      } catch (error) {
        if (!abort.signal.aborted) setState({ data: null, error })
      }
    }
    void ask()
    return () => abort.abort()
  }, [revision])
  return state
}
