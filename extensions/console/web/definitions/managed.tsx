import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import { managedBy, type Labelled } from '#shared/definitions/managed-by.ts'
import { Notice } from '../components/notice.tsx'
import { listExtensions } from '../shell/extensions.tsx'
import { useMay } from '../shell/session.tsx'

const ManagedContext = createContext(false)

/** Surrounds the page of one definition. Its value is whether another program manages that definition. */
export const ManagedProvider = ManagedContext.Provider

/** Whether another program manages a definition, and would overwrite a change. */
export function isReadOnly(definition: Labelled | null): boolean {
  const found = managedBy(definition ?? {})
  return found !== null && noticeOfShared(found.manager) === undefined
}

function noticeOfShared(manager: string): string | undefined {
  return listExtensions().find(({ sharedManager }) => sharedManager?.name === manager)
    ?.sharedManager?.notice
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
export function ManagedNotice({ definition }: { readonly definition: Labelled | null }) {
  const found = managedBy(definition ?? {})
  if (found === null) return null
  const notice = noticeOfShared(found.manager)
  if (notice !== undefined) return <Notice type="info">{notice}</Notice>
  return (
    <Notice type="info">
      This definition is managed by {found.manager}, and is read-only here. To change it, edit{' '}
      {found.source === null ? 'its source' : <code>{found.source}</code>} there.
    </Notice>
  )
}
