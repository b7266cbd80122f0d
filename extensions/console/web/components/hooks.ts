import { useEffect, useState } from 'preact/hooks'

/** Runs `work` when a button is clicked or a form is submitted. `error` is why the last run failed, or null. */
export function useAction(work: () => Promise<unknown>) {
  const [isBusy, setBusy] = useState(false)
  const [error, setError] = useState<unknown>(null)
  const run = (event: Event): void => {
    event.preventDefault()
    setBusy(true)
    setError(null)
    void work()
      .catch(setError)
      .finally(() => setBusy(false))
  }
  return { run, isBusy, error }
}

/** Loads a value, such as a component, once for each `key`. `data` is null until it has arrived. */
export function useLoaded<T>(load: (signal: AbortSignal) => Promise<T>, key?: unknown) {
  const [state, setState] = useState<{ data: T | null; error: unknown }>({
    data: null,
    error: null,
  })
  useEffect(() => {
    const abort = new AbortController()
    load(abort.signal).then(
      (data) => abort.signal.aborted || setState({ data, error: null }),
      (error: unknown) => abort.signal.aborted || setState({ data: null, error }),
    )
    return () => abort.abort()
  }, [key])
  return state
}
