import { useState } from 'preact/hooks'
import type { WrittenMany } from '#shared/api/common.ts'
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

/** A rollback restores the config of the revision. A revert undoes the changes of that revision alone. */
export type Undo = { readonly type: 'rollback' | 'revert'; readonly revision: number }

export type UndoProps = Undo & {
  /** The latest revision. */
  readonly current: number
  readonly onClose: () => void
}

const TEXTS = {
  rollback: {
    title: 'Roll back to revision',
    action: 'Roll back',
    done: 'Rolled back to revision',
    about:
      'The earlier config is restored as a new revision. Keys that were revoked since then stay revoked.',
    empty: 'Nothing to do: the config already matches that revision.',
  },
  revert: {
    title: 'Revert revision',
    action: 'Revert',
    done: 'Reverted revision',
    about: 'The changes of this revision are undone as a new revision. Later changes stay.',
    empty: 'There is nothing to undo.',
  },
} as const

type Preview = WrittenMany & {
  readonly kept?: readonly string[]
  readonly managed?: readonly string[]
}

/** Shows what a rollback or a revert would change, carries it out, and waits until the gateways serve it. */
export function UndoDialog({ type, revision, current, onClose }: UndoProps) {
  const texts = TEXTS[type]
  const [message, setMessage] = useState(type === 'revert' ? `revert revision ${revision}` : '')
  const [partial, setPartial] = useState<WrittenMany | null>(null)
  const preview = useLoaded(
    (signal) => call<Preview>(`POST v1/${type}?dryRun=true`, { json: { revision }, signal }),
    revision,
  )
  const { run, isBusy, error } = useAction(async () => {
    // A revert has a guard for each definition.
    const guard = type === 'rollback' ? { ifConfigRevision: current } : {}
    const json = { revision, ...guard, ...(message === '' ? {} : { message }) }
    const line = `POST v1/${type}?wait=applied&timeoutMs=${WAIT_MS}`
    const done = await call<WrittenMany>(line, { json })
    if (done.rollout !== undefined && done.rollout.behind.length > 0) {
      setPartial(done)
      return
    }
    toast(`${texts.done} ${revision}, as revision ${done.revision}. Gateways serve it.`)
    onClose()
    go(['history', String(done.revision)])
  })
  const title = `${texts.title} ${revision}`
  if (partial !== null) {
    return (
      <Dialog title={title} onClose={onClose}>
        <Behind done={partial} />
      </Dialog>
    )
  }
  const isReady = preview.data?.unchanged === false
  const actions = (
    <button type="button" class="primary" disabled={isBusy || !isReady} onClick={run}>
      {isBusy ? 'Waiting for the gateways …' : texts.action}
    </button>
  )
  return (
    <Dialog title={title} cancel="Cancel" actions={actions} onClose={onClose} isLarge>
      <p>{texts.about}</p>
      {preview.data === null ? (
        <Waiting error={preview.error} />
      ) : (
        <Changes undo={{ type, revision }} current={current} preview={preview.data} />
      )}
      {isReady ? <TextField label="Message" value={message} onInput={setMessage} /> : null}
      {error === null ? null : <Problem error={error} />}
    </Dialog>
  )
}

type ChangesProps = { readonly undo: Undo; readonly current: number; readonly preview: Preview }

function Changes({ undo: { type, revision }, current, preview }: ChangesProps) {
  const { results, kept = [], managed } = preview
  const range =
    type === 'revert' ? { from: revision, to: revision - 1 } : { from: current, to: revision }
  const only = new Set(results.map(({ kind, name }) => `${kind}/${name}`))
  return (
    <>
      {kept.length === 0 ? null : (
        <Notice type="warning">
          Changes of access and renewals of expired certificates are not reverted: {kept.join(', ')}
          .
        </Notice>
      )}
      {managed === undefined ? null : (
        <Notice type="warning">
          Managed by another program, and not reverted: {managed.join(', ')}.
        </Notice>
      )}
      <DifferenceList {...range} only={only} empty={TEXTS[type].empty} />
    </>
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
