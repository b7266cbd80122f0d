import { Workflow } from 'lucide-preact'
import type { ConsoleExtension } from '#extensions/console/web/shell/extensions.tsx'
import { href } from '#extensions/console/web/shell/router.ts'

/** What the mesh adds to the console. */
export const extension: ConsoleExtension = {
  explainProblem({ subject }) {
    const [kind, name = ''] = subject.split('/')
    return kind === 'Service' ? { href: href(['services', name]) } : null
  },
  pages: [
    {
      path: 'services',
      title: 'Services',
      icon: Workflow,
      section: 'Observe',
      docs: 'guides/service-mesh',
      load: async () => (await import('./services-page.tsx')).ServicesPage,
    },
  ],
  panels: { callers: async () => (await import('./call-panel.tsx')).CallPanel },
}
