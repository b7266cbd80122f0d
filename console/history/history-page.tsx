import type { PageProps } from '../shell/extensions.tsx'
import './history.css'
import { RevisionList } from './revision-list.tsx'
import { RevisionView } from './revision-view.tsx'

/** `#/history`: who changed what. `#/history/12`: one revision, with its differences and rollback. */
export function HistoryPage({ path, query }: PageProps) {
  const [revision] = path
  if (revision === undefined) return <RevisionList query={query} />
  return <RevisionView key={revision} revision={Number(revision)} />
}
