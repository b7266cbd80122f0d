import { ChartColumn, ScrollText } from 'lucide-preact'
import type { ConsoleExtension } from '#extensions/console/web/shell/extensions.tsx'
import { href } from '#extensions/console/web/shell/router.ts'
import { explainProblem } from './problems.ts'
import { useKeyUses, useTraffic } from './use-traffic.ts'

/** What analytics adds to the console. */
export const extension: ConsoleExtension = {
  pages: [
    {
      path: 'requests',
      title: 'Requests',
      icon: ScrollText,
      section: 'Observe',
      docs: 'guides/analytics',
      search: (id) => ({
        title: `Find the request with the ID “${id}”`,
        href: href(['requests', id]),
      }),
      load: async () => (await import('./requests-page.tsx')).RequestsPage,
    },
    {
      path: 'analytics',
      title: 'Analytics',
      icon: ChartColumn,
      section: 'Observe',
      docs: 'guides/analytics',
      load: async () => (await import('./analytics-page.tsx')).AnalyticsPage,
    },
  ],
  panels: {
    overview: async () => (await import('./panels.tsx')).OverviewTraffic,
    api: async () => (await import('./panels.tsx')).ApiTraffic,
    'api-details': async () => (await import('./panels.tsx')).ApiGroups,
    'api-requests': async () => (await import('./requests-page.tsx')).ApiRequests,
    traffic: async () => (await import('./panels.tsx')).Traffic,
    review: async () => (await import('./impact-panel.tsx')).ImpactPanel,
  },
  useTraffic,
  useKeyUses,
  explainProblem,
}
