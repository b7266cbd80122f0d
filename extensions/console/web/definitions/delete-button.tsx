import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { ResponseOf } from '#shared/api/contract.ts'
import type { DefinitionContracts } from '#shared/api/definitions.ts'
import { kindSpecs, type Kind } from '#shared/definitions/kinds.ts'
import { Confirm } from '../components/dialog.tsx'
import { toast } from '../components/toast.tsx'
import { call } from '../shell/api.ts'
import { announce } from '../shell/live.ts'
import { go } from '../shell/router.ts'
import { useMayEdit } from './managed.tsx'

export type DeleteButtonProps = {
  readonly kind: Kind
  readonly name: string
  /** The consequence, in one sentence. */
  readonly children: ComponentChildren
  readonly onDeleted: () => void
}

/** Deletes a definition after confirmation. */
export function DeleteButton({ kind, name, children, onDeleted }: DeleteButtonProps) {
  const mayWrite = useMayEdit()
  const [isOpen, setOpen] = useState(false)
  if (!mayWrite) return null
  const remove = async (): Promise<void> => {
    const path = `v1/${kindSpecs()[kind].plural}/${encodeURIComponent(name)}`
    const { id, revision } = await call<ResponseOf<DefinitionContracts['delete']>>(`DELETE ${path}`)
    if (id !== undefined) {
      toast(`Rollout ${id} has started. ${name} is deleted in steps.`)
      return go([])
    }
    announce({ revision, changes: [{ kind, name }] })
    toast(`${name} was deleted. You can restore it from the history.`)
    onDeleted()
  }
  return (
    <>
      <button type="button" class="danger" onClick={() => setOpen(true)}>
        Delete
      </button>
      {isOpen ? (
        <Confirm
          title={`Delete ${name}?`}
          action="Delete"
          isDanger
          onConfirm={remove}
          onClose={() => setOpen(false)}
        >
          <p>{children}</p>
        </Confirm>
      ) : null}
    </>
  )
}
