import type { ComponentChildren } from 'preact'
import { useEffect, useId, useRef } from 'preact/hooks'
import { Problem } from './notice.tsx'
import { useAction } from './hooks.ts'

export type DialogProps = {
  readonly title: string
  readonly children: ComponentChildren
  /** Buttons at the end. Without them, the dialog has one to close it. */
  readonly actions?: ComponentChildren
  /** Text of a button before `actions` that closes the dialog. */
  readonly cancel?: string
  readonly onClose: () => void
  /** For editors and differences. */
  readonly isLarge?: boolean
}

/** A modal dialog. Escape closes it, and the focus returns to where it was. Render it only while it is open. */
export function Dialog({ title, children, actions, cancel, onClose, isLarge }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  const titleId = useId()
  useEffect(() => {
    const opener = document.activeElement
    dialog.current?.showModal()
    return () => {
      if (opener instanceof HTMLElement) opener.focus()
    }
  }, [])
  return (
    <dialog ref={dialog} class={isLarge ? 'large' : ''} aria-labelledby={titleId} onClose={onClose}>
      <h2 id={titleId}>{title}</h2>
      <div class="dialog-body">{children}</div>
      <div class="actions">
        {actions !== undefined && cancel === undefined ? null : (
          <button type="button" onClick={onClose}>
            {cancel ?? 'Close'}
          </button>
        )}
        {actions}
      </div>
    </dialog>
  )
}

export type ConfirmProps = {
  readonly title: string
  readonly children: ComponentChildren
  /** Text of the button, a verb: `Revoke`. */
  readonly action: string
  readonly isDanger?: boolean
  /** The dialog closes when it resolves. If it rejects, the dialog shows the problem. */
  readonly onConfirm: () => Promise<unknown>
  readonly onClose: () => void
}

/** Asks for confirmation before an action, and shows the error if it fails. */
export function Confirm(props: ConfirmProps) {
  const { title, children, action, isDanger = false, onConfirm, onClose } = props
  const { run, isBusy, error } = useAction(() => onConfirm().then(onClose))
  const actions = (
    <button type="button" class={isDanger ? 'danger' : 'primary'} disabled={isBusy} onClick={run}>
      {action}
    </button>
  )
  return (
    <Dialog title={title} cancel="Cancel" actions={actions} onClose={onClose}>
      {children}
      {error === null ? null : <Problem error={error} />}
    </Dialog>
  )
}
