import type { FunctionComponent } from 'preact'
import { Tabs } from '../components/tabs.tsx'
import type { PageProps } from '../shell/extensions.tsx'
import { href } from '../shell/router.ts'
import { Backups } from './backups.tsx'
import './cluster.css'
import { Gateways } from './gateways.tsx'
import { Members } from './members.tsx'
import { Secrets } from './secrets.tsx'
import { Tokens } from './tokens.tsx'

const PARTS: readonly {
  readonly path: string
  readonly title: string
  readonly Content: FunctionComponent
}[] = [
  { path: '', title: 'Nodes', Content: Members },
  { path: 'gateways', title: 'Gateways', Content: Gateways },
  { path: 'tokens', title: 'Tokens', Content: Tokens },
  { path: 'secrets', title: 'Secrets', Content: Secrets },
  { path: 'backups', title: 'Backups', Content: Backups },
]

/** `#/cluster`: nodes, gateways and access control. */
export function ClusterPage({ path }: PageProps) {
  const [part = ''] = path
  const current = PARTS.find((each) => each.path === part)
  return (
    <>
      <h1 tabIndex={-1}>Cluster</h1>
      <Tabs
        label="Sections of the cluster"
        tabs={PARTS.map((each) => ({
          title: each.title,
          href: href(each.path === '' ? ['cluster'] : ['cluster', each.path]),
          isCurrent: each === current,
        }))}
      />
      {current === undefined ? <p>There is no such section.</p> : <current.Content />}
    </>
  )
}
