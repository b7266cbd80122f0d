import type { FunctionComponent } from 'preact'

/** What a page gets. `path` is the rest of the address: for `#/apis/petstore/traffic`, `['petstore', 'traffic']`. */
export type PageProps = {
  readonly path: readonly string[]
  readonly query: Readonly<Record<string, string>>
}

export type Page = {
  /** First part of the address. Empty for the start page. */
  readonly path: string
  readonly title: string
  /** Loads the page's code when it is first opened. */
  readonly load: () => Promise<FunctionComponent<PageProps>>
}

/** The pages, in the order of the menu. */
export const PAGES: readonly Page[] = [
  {
    path: '',
    title: 'Overview',
    load: async () => (await import('./overview/overview-page.tsx')).OverviewPage,
  },
  {
    path: 'apis',
    title: 'Apis',
    load: async () => (await import('./apis/apis-page.tsx')).ApisPage,
  },
  {
    path: 'consumers',
    title: 'Consumers',
    load: async () => (await import('./consumers/consumers-page.tsx')).ConsumersPage,
  },
  {
    path: 'analytics',
    title: 'Analytics',
    load: async () =>
      (await import('../extensions/analytics/console/analytics-page.tsx')).AnalyticsPage,
  },
  {
    path: 'definitions',
    title: 'Definitions',
    load: async () => (await import('./definitions/definitions-page.tsx')).DefinitionsPage,
  },
  {
    path: 'history',
    title: 'History',
    load: async () => (await import('./history/history-page.tsx')).HistoryPage,
  },
  {
    path: 'cluster',
    title: 'Cluster',
    load: async () => (await import('./cluster/cluster-page.tsx')).ClusterPage,
  },
]
