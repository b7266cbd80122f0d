import { UserCheck } from 'lucide-preact'
import { formatCounted, formatSome } from '#extensions/console/web/components/format.ts'
import type { ConsoleExtension, Problem } from '#extensions/console/web/shell/extensions.tsx'
import { href } from '#extensions/console/web/shell/router.ts'
import { useQueue } from './queue.ts'

/** What portals add to the console. */
export const extension: ConsoleExtension = {
  pages: [
    {
      path: 'approvals',
      title: 'Approvals',
      icon: UserCheck,
      section: 'Operate',
      docs: 'guides/developer-portal',
      load: async () => (await import('./approvals-page.tsx')).ApprovalsPage,
    },
  ],
  sharedManager: {
    name: 'portal',
    notice:
      'This developer has signed up at a portal, and manages their own keys there. You can change their Plans, or disable them. Keep the labels: the portal needs them.',
  },
  useProblems,
}

function useProblems(): readonly Problem[] | null {
  const { data, error } = useQueue()
  if (data === null) return error?.status === 403 ? [] : null
  const { count, items } = data
  if (count === 0) return []
  const title = `${formatCounted(count, 'developer')} ${count === 1 ? 'is' : 'are'} waiting for approval`
  const detail = formatSome(items.map(({ email }) => email))
  return [{ severity: 'accent', title, detail, href: href(['approvals']) }]
}
