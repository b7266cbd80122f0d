import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import { hasManager, managedBy, type Labelled } from '#shared/definitions/managed-by.ts'
import { Notice } from '../components/notice.tsx'
import { useMay } from '../shell/session.tsx'

type Shown = Labelled & { readonly kind: string }

const ManagedContext = createContext(false)

/** Surrounds the page of one definition. Its value is whether another program manages that definition. */
export const ManagedProvider = ManagedContext.Provider

/** Whether another program manages a definition, and would overwrite a change. An operator can always limit or disable a Consumer. */
export function isReadOnly(definition: Shown | null): boolean {
  return hasManager(definition) && definition?.kind !== 'Consumer'
}

/** Whether another program manages the definition of this page. */
export function useIsManaged(): boolean {
  return useContext(ManagedContext)
}

/** Whether the user may change the definition of this page. */
export function useMayEdit(): boolean {
  const isManaged = useIsManaged()
  return useMay('write') && !isManaged
}

/** Explains where to change a definition that another program manages. Shows nothing for other definitions. */
export function ManagedNotice({ definition }: { readonly definition: Shown | null }) {
  const found = managedBy(definition ?? {})
  if (found === null) return null
  if (!isReadOnly(definition))
    return (
      <Notice type="info">
        This Consumer and its keys are managed by {found.manager}. You can change its Plans, or
        disable it. Keep its labels.
      </Notice>
    )
  return (
    <Notice type="info">
      This definition is managed by {found.manager}, and is read-only here. To change it, edit{' '}
      {found.source === null ? 'its source' : <code>{found.source}</code>} there.
    </Notice>
  )
}
