import { useState } from 'preact/hooks'
import type { WrittenMany } from '../../shared/api/common.ts'
import { Dialog } from '../components/dialog.tsx'
import { TextField } from '../components/field.tsx'
import { Notice, Problem, Waiting } from '../components/notice.tsx'
import { toast } from '../components/toast.tsx'
import { call } from '../shell/api.ts'
import { go } from '../shell/router.ts'
import { DifferenceList } from './differences.tsx'
import { useAction, useLoaded } from '../components/hooks.ts'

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
  const [partial, setPartial] = useState<WrittenMany | null>(null)
  const preview = useLoaded(
    (signal) => call<WrittenMany>('POST v1/rollback?dryRun=true', { json: { revision }, signal }),
    revision,
  )
  const { run, isBusy, error } = useAction(async () => {
    const json = { revision, ifConfigRevision: current, ...(message === '' ? {} : { message }) }
    const line = `POST v1/rollback?wait=applied&timeoutMs=${WAIT_MS}`
    const done = await call<WrittenMany>(line, { json })
    if (done.rollout !== undefined && done.rollout.behind.length > 0) {
      setPartial(done)
      return
    }
    toast(`Rolled back to revision ${revision}, as revision ${done.revision}. Gateways serve it.`)
    onClose()
    go(['history', String(done.revision)])
  })
  const title = `Roll back to revision ${revision}`
  if (partial !== null) {
    return (
      <Dialog title={title} onClose={onClose}>
        <Behind done={partial} />
      </Dialog>
    )
  }
  const isEmpty = preview.data?.results.length === 0
  const actions = (
    <button
      type="button"
      class="primary"
      disabled={isBusy || preview.data === null || isEmpty}
      onClick={run}
    >
      {isBusy ? 'Waiting for the gateways …' : 'Roll back'}
    </button>
  )
  return (
    <Dialog title={title} cancel="Cancel" actions={actions} onClose={onClose} isLarge>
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
