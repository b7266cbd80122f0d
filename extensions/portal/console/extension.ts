import { UserCheck } from 'lucide-preact'
import type { ConsoleExtension } from '#extensions/console/web/shell/extensions.tsx'
import { href } from '#extensions/console/web/shell/router.ts'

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
  explainProblem: ({ code }) =>
    code === 'APPROVAL_PENDING' ? { href: href(['approvals']) } : null,
}
