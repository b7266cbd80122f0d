import { Workflow } from 'lucide-preact'
import type { ConsoleExtension } from '#extensions/console/web/shell/extensions.tsx'

/** What the mesh adds to the console. */
export const extension: ConsoleExtension = {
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
  panels: { 'access-list': async () => (await import('./call-panel.tsx')).CallPanel },
}
