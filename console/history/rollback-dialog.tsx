import { useEffect, useState } from 'preact/hooks'
import type { WrittenMany } from '../../shared/api/common.ts'
import { Dialog } from '../components/dialog.tsx'
import { TextField } from '../components/field.tsx'
import { Notice, Problem, Waiting } from '../components/notice.tsx'
import { toast } from '../components/toast.tsx'
import { call } from '../shell/api.ts'
import { go } from '../shell/router.ts'
import { DifferenceList } from './differences.tsx'

/** How long the dialog waits for gateways, in milliseconds. */
const WAIT_MS = 15_000

export type RollbackProps = {
  /** The revision to restore. */
  readonly revision: number
  /** The latest revision. */
  readonly current: number
  readonly onClose: () => void
}

/** Shows what a rollback would change, carries it out, and waits until the gateways serve it. */
export function RollbackDialog({ revision, current, onClose }: RollbackProps) {
  const [message, setMessage] = useState('')
  const [step, setStep] = useState<'ask' | 'busy' | WrittenMany>('ask')
  const [error, setError] = useState<unknown>(null)
  const preview = useDryRun(revision)
  const rollBack = async (): Promise<void> => {
    setStep('busy')
    setError(null)
    try {
      const json = { revision, ifConfigRevision: current, ...(message === '' ? {} : { message }) }
      const line = `POST v1/rollback?wait=applied&timeoutMs=${WAIT_MS}`
      const done = await call<WrittenMany>(line, { json })
      if (done.rollout !== undefined && done.rollout.behind.length > 0) {
        setStep(done)
        return
      }
      toast(`Rolled back to revision ${revision}, as revision ${done.revision}. Gateways serve it.`)
      onClose()
      go(['history', String(done.revision)])
    } catch (reason) {
      setError(reason)
      setStep('ask')
    }
  }
  const title = `Roll back to revision ${revision}`
  if (typeof step === 'object') {
    return (
      <Dialog title={title} onClose={onClose}>
        <Behind done={step} />
      </Dialog>
    )
  }
  const isEmpty = preview.data?.results.length === 0
  const actions = (
    <>
      <button type="button" onClick={onClose}>
        Cancel
      </button>
      <button
        type="button"
        class="primary"
        disabled={step === 'busy' || preview.data === null || isEmpty}
        onClick={() => void rollBack()}
      >
        {step === 'busy' ? 'Waiting for the gateways …' : 'Roll back'}
      </button>
    </>
  )
  return (
    <Dialog title={title} actions={actions} onClose={onClose} isLarge>
      <p>
        The earlier config is restored as a new revision. Keys that were revoked since then stay
        revoked.
      </p>
      {preview.data === null ? (
        <Waiting error={preview.error} />
      ) : (
        <DifferenceList
          from={current}
          to={revision}
          only={new Set(preview.data.results.map(({ kind, name }) => `${kind}/${name}`))}
          empty="Nothing to do: the config already matches that revision."
        />
      )}
      {isEmpty ? null : <TextField label="Why" value={message} onInput={setMessage} />}
      {error === null ? null : <Problem error={error} />}
    </Dialog>
  )
}

function Behind({ done }: { readonly done: WrittenMany }) {
  const { revision, rollout } = done
  return (
    <Notice type="warning">
      <p>
        Revision {revision} is saved. {rollout?.applied} of {rollout?.gateways} gateways serve it.
        These do not yet:
      </p>
      <ul>
        {rollout?.behind.map(({ name, reason }) => (
          <li key={name}>
            {name}: {reason}
          </li>
        ))}
      </ul>
    </Notice>
  )
}

/** Asks what a rollback would change, without doing it. */
function useDryRun(revision: number): {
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
