import { useState } from 'preact/hooks'
import type { Cluster, Member } from '#shared/api/cluster.ts'
import { Confirm } from '../components/dialog.tsx'
import { TextField } from '../components/field.tsx'
import { formatCount } from '../components/format.ts'
import { Notice, Unknown, Waiting } from '../components/notice.tsx'
import { Table, type Column } from '../components/table.tsx'
import { toast } from '../components/toast.tsx'
import { MemberState } from './states.tsx'
import { call, useApi } from '../shell/api.ts'
import { useMay } from '../shell/session.tsx'
import { Alarms } from './alarms.tsx'
import { ClusterMap } from './cluster-map.tsx'
import { findLag } from './spread.ts'

type PendingAction =
  | { readonly what: 'lead' | 'remove'; readonly name: string }
  | { readonly what: 'add' }

/** The nodes with their role and lag, and actions to transfer leadership, add nodes and remove them. */
export function Members() {
  const { data, error, reload } = useApi<Cluster>('v1/cluster', {
    on: ['cluster', '*'],
    everyMs: 1_000,
  })
  const [asked, setAsked] = useState<PendingAction | null>(null)
  const mayOperate = useMay('operate')
  if (data === null) return <Waiting error={error} />
  const close = (): void => {
    setAsked(null)
    reload()
  }
  const voters = data.members.filter(({ role }) => role === 'voter')
  const lost = voters.filter(({ healthy }) => !healthy).length
  return (
    <>
      <Health voters={voters.length} lost={lost} />
      <Alarms sources={data.members} />
      <ClusterMap cluster={data} />
      <Table
        label="Nodes"
        rows={data.members}
        columns={buildColumns(data, mayOperate ? setAsked : null)}
        keyOf={({ name }) => name}
        empty="This node has not joined a cluster yet."
      />
      {mayOperate ? (
        <div class="actions">
          <button type="button" onClick={() => setAsked({ what: 'add' })}>
            Add a node
          </button>
        </div>
      ) : null}
      {asked?.what === 'add' ? <AddDialog onClose={close} /> : null}
      {asked === null || asked.what === 'add' ? null : (
        <ConfirmActionDialog asked={asked} onClose={close} />
      )}
    </>
  )
}

function Health({ voters, lost }: { readonly voters: number; readonly lost: number }) {
  const spare = Math.floor((voters - 1) / 2)
  if (lost > spare) {
    return (
      <Notice type="error">
        {lost} of {voters} nodes are not responding. Nothing can be changed until a majority is
        back. Gateways keep serving.
      </Notice>
    )
  }
  if (lost > 0) {
    const left = spare - lost
    return (
      <Notice type="warning">
        {lost} of {voters} nodes {lost === 1 ? 'is' : 'are'} not responding. The cluster can lose{' '}
        {left === 0 ? 'no' : left} more.
      </Notice>
    )
  }
  const text =
    spare === 0
      ? 'A cluster of this size cannot tolerate the loss of a node. A cluster of three can.'
      : `The cluster tolerates the loss of ${spare === 1 ? 'one node' : `${spare} nodes`}.`
  return <p class="muted">{text}</p>
}

function buildColumns(
  cluster: Cluster,
  ask: ((asked: PendingAction) => void) | null,
): readonly Column<Member>[] {
  const columns: Column<Member>[] = [
    { id: 'name', title: 'Name', cell: ({ name }) => name, sort: ({ name }) => name },
    { id: 'state', title: 'State', cell: (member) => <MemberState member={member} /> },
    {
      id: 'behind',
      title: 'Entries behind',
      cell(member) {
        const lag = findLag(cluster, member)
        return lag === null ? <Unknown /> : formatCount(lag)
      },
      isNumber: true,
      isWide: true,
    },
    { id: 'api', title: 'API', cell: ({ api }) => api, isWide: true },
    { id: 'disk', title: 'Disk', cell: ({ disk }) => disk ?? '', isWide: true },
    { id: 'version', title: 'Version', cell: ({ version }) => version ?? '', isWide: true },
  ]
  if (ask === null) return columns
  const actions = ({ name }: Member) => (
    <>
      {name === cluster.leader ? null : (
        <button type="button" class="plain" onClick={() => ask({ what: 'lead', name })}>
          Make leader
        </button>
      )}
      <button type="button" class="plain danger" onClick={() => ask({ what: 'remove', name })}>
        Remove
      </button>
    </>
  )
  return [...columns, { id: 'actions', title: 'Actions', cell: actions }]
}

type ConfirmProps = {
  readonly asked: { readonly what: 'lead' | 'remove'; readonly name: string }
  readonly onClose: () => void
}

function ConfirmActionDialog({ asked: { what, name }, onClose }: ConfirmProps) {
  if (what === 'lead') {
    const lead = async (): Promise<void> => {
      await call('POST v1/cluster/leader', { json: { name } })
      toast(`${name} is now the leader.`)
    }
    return (
      <Confirm
        title={`Make ${name} the leader`}
        action="Make leader"
        onConfirm={lead}
        onClose={onClose}
      >
        <p>Writes pause for a moment. Gateways are not affected.</p>
      </Confirm>
    )
  }
  const remove = async (): Promise<void> => {
    await call(`DELETE v1/cluster/members/${encodeURIComponent(name)}`)
    toast(`${name} was removed.`)
  }
  return (
    <Confirm title={`Remove ${name}`} action="Remove" isDanger onConfirm={remove} onClose={onClose}>
      <p>
        The node is removed permanently, and stops. To bring the machine back, start it with an
        empty data directory.
      </p>
    </Confirm>
  )
}

function AddDialog({ onClose }: { readonly onClose: () => void }) {
  const [peer, setPeer] = useState('')
  const add = async (): Promise<void> => {
    await call('POST v1/cluster/members', { json: { peer } })
    toast(`The node at ${peer} is joining.`)
  }
  return (
    <Confirm title="Add a node" action="Add" onConfirm={add} onClose={onClose}>
      <p>
        Start the node first, with <code>--join</code> and this cluster’s peer addresses. It then
        joins automatically. Only a node without <code>--join</code> needs to be added here.
      </p>
      <TextField
        label="Peer address"
        placeholder="10.0.0.7:7401"
        value={peer}
        onInput={setPeer}
        isRequired
      />
    </Confirm>
  )
}
