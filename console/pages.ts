import { EXTENSIONS, type Page } from './shell/extensions.tsx'

/** The pages, in the order of the menu. */
export const PAGES: readonly Page[] = [
  {
    path: '',
    title: 'Overview',
    load: async () => (await import('./overview/overview-page.tsx')).OverviewPage,
  },
  {
    path: 'apis',
    title: 'APIs',
    load: async () => (await import('./apis/apis-page.tsx')).ApisPage,
  },
  {
    path: 'consumers',
    title: 'Consumers',
    load: async () => (await import('./consumers/consumers-page.tsx')).ConsumersPage,
  },
  ...EXTENSIONS.flatMap(({ pages = [] }) => pages),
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
