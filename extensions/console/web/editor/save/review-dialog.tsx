import type { ComponentChildren } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { WrittenMany } from '#shared/api/common.ts'
import type { Comparable } from '#shared/definitions/comparable.ts'
import { DefinitionDiff } from '../../components/diff.tsx'
import { Dialog } from '../../components/dialog.tsx'
import { TextField } from '../../components/field.tsx'
import { Problem } from '../../components/notice.tsx'
import { ApiError } from '../../shell/api.ts'
import { Panels } from '../../shell/extensions.tsx'
import { go } from '../../shell/router.ts'
import { RolloutNotice } from './rollout-notice.tsx'
import { saveDefinition, tryWrite, type StoredDefinition } from './write.ts'

export type ReviewDialogProps = {
  readonly stored: StoredDefinition | null
  readonly value: Comparable
  /** New definitions that are created with it. */
  readonly others?: readonly Comparable[]
  /** Someone else changed the definition first. */
  readonly onConflict: () => void
  readonly onSaved: (written: WrittenMany) => void
  readonly onClose: () => void
  /** Suggested text for the history. */
  readonly why?: string
  /** An explanation of the change, shown above the diff. */
  readonly children?: ComponentChildren
}

type Step =
  | { readonly type: 'checking' }
  | { readonly type: 'ready' }
  | { readonly type: 'saving' }
  | { readonly type: 'refused'; readonly error: unknown }
  | { readonly type: 'behind'; readonly written: WrittenMany }

/** Shows what a save changes, after a dry run on the node. Then saves, and waits until gateways serve it. */
export function ReviewDialog(props: ReviewDialogProps) {
  const { stored, value, others = [], onConflict, onSaved, onClose, children } = props
  const [step, setStep] = useState<Step>({ type: 'checking' })
  const [message, setMessage] = useState(props.why ?? '')
  const ifRevision = stored?.revision ?? 0
  const refuse = (error: unknown): void => {
    if (error instanceof ApiError && error.code === 'REVISION_CONFLICT') onConflict()
    else setStep({ type: 'refused', error })
  }
  useEffect(() => {
    tryWrite(value, { ifRevision, others }).then(() => setStep({ type: 'ready' }), refuse)
  }, [])
  const save = async (): Promise<void> => {
    setStep({ type: 'saving' })
    try {
      const written = await saveDefinition(value, { ifRevision, message, others })
      if (written.id !== undefined || (written.rollout?.behind.length ?? 0) === 0) onSaved(written)
      else setStep({ type: 'behind', written })
      // The overview shows the rollout. Other pages show the stable config, which lacks the change.
      if (written.id !== undefined) go([])
    } catch (error) {
      refuse(error)
    }
  }
  if (step.type === 'behind') return <Behind written={step.written} onSaved={onSaved} />
  const actions = (
    <button
      type="button"
      class="primary"
      disabled={step.type !== 'ready'}
      onClick={() => void save()}
    >
      Save
    </button>
  )
  const title = stored === null ? `Add ${value.name}` : `Save changes to ${value.name}`
  return (
    <Dialog title={title} cancel="Back" actions={actions} onClose={onClose} isLarge>
      {children}
      <DefinitionDiff label="Changes" before={stored} after={value} />
      {others.map((other) => (
        <DefinitionDiff
          key={`${other.kind}/${other.name}`}
          label={`${other.kind} ${other.name}`}
          before={null}
          after={other}
        />
      ))}
      <Panels slot="review" name={value.name} proposed={value} />
      <TextField
        label="Why (optional)"
        hint="Shown in the history next to the change."
        value={message}
        onInput={setMessage}
      />
      <p role="status" class="muted">
        {STATUS[step.type]}
      </p>
      {step.type === 'refused' ? <Problem error={step.error} /> : null}
    </Dialog>
  )
}

function Behind({
  written,
  onSaved,
}: Pick<ReviewDialogProps, 'onSaved'> & { readonly written: WrittenMany }) {
  const done = (
    <button type="button" class="primary" onClick={() => onSaved(written)}>
      Continue
    </button>
  )
  return (
    <Dialog title="Saved" actions={done} onClose={() => onSaved(written)}>
      <RolloutNotice written={written} />
    </Dialog>
  )
}

const STATUS = {
  checking: 'Validating on the node …',
  ready: 'The node accepts this. Gateways serve it as soon as you save.',
  saving: 'Saved. Waiting until the gateways serve it …',
  refused: '',
} as const
