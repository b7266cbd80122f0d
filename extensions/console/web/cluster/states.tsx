import type { Member } from '#shared/api/cluster.ts'
import type { Gateway } from '#shared/api/gateways.ts'
import { formatCounted } from '../components/format.ts'

/** A badge with the state of a node. */
export function MemberState({ member }: { readonly member: Member }) {
  const { state, healthy, role, alarms } = member
  if (!healthy) return <span class="badge bad">not responding</span>
  if (alarms.length > 0)
    return (
      <span class="badge bad">
        {state}, {formatCounted(alarms.length, 'alarm')}
      </span>
    )
  if (role === 'learner') return <span class="badge">learner</span>
  return <span class={state === 'leader' ? 'badge good' : 'badge'}>{state}</span>
}

/** A badge with the revision that a gateway serves, or why it serves none. */
export function GatewayState({ gateway }: { readonly gateway: Gateway }) {
  const { connected, revision, behind, status, quarantined, alarms } = gateway
  if (!connected) {
    const text = status === 'stopped' ? 'stopped' : 'not connected'
    return <span class={status === 'stopped' ? 'badge' : 'badge bad'}>{text}</span>
  }
  if (revision === null) return <span class="badge">starting</span>
  if (gateway.otherCluster !== null) return <span class="badge bad">serves another cluster</span>
  if (quarantined.length > 0)
    return <span class="badge bad">{formatCounted(quarantined.length, 'definition')} rejected</span>
  if (alarms.length > 0)
    return <span class="badge bad">{formatCounted(alarms.length, 'alarm')}</span>
  const isCurrent = behind === 0
  return (
    <span class={isCurrent ? 'badge good' : 'badge warning'}>
      serves revision {revision}
      {isCurrent || behind === null ? '' : `, ${behind} behind`}
    </span>
  )
}
