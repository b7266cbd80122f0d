import { Boxes, Crown, GitCommitHorizontal, Server } from 'lucide-preact'
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Cluster, Member } from '#shared/api/cluster.ts'
import type { History } from '#shared/api/config.ts'
import type { GatewayList } from '#shared/api/gateways.ts'
import type { RolloutStatus } from '#shared/api/rollouts.ts'
import { formatCount, formatCounted } from '../components/format.ts'
import { Ago } from '../components/time.tsx'
import { changesText } from '../history/changes-text.ts'
import { useApi } from '../shell/api.ts'
import { href } from '../shell/router.ts'
import { classifyMember, findLag, listGroups, type Group, type Progress } from './spread.ts'
import { Wires } from './wires.tsx'
import './cluster-map.css'

const GROUPS_SHOWN = 12
const DOTS_MAX = 12

const GATEWAY_STATES: Readonly<Record<Progress, string>> = {
  current: 'up to date',
  unknown: 'starting',
  behind: 'behind',
  faulty: 'with other config',
  lost: 'not connected',
}

type MapProps = { readonly cluster: Cluster }

/** Draws the path of a change: to the leader, to its followers, and to the gateway groups. The text has all that the lines show. */
export function ClusterMap({ cluster }: MapProps) {
  const rollouts = useApi<{ items: readonly RolloutStatus[] }>('v1/rollouts', { on: ['Rollout'] })
  const running = rollouts.data?.items.filter(({ state }) => state === 'running') ?? []
  return (
    <section class="panel cluster-map" aria-label="Map of the cluster">
      <Change cluster={cluster} rollouts={running} />
      <ControlPlane cluster={cluster} />
      <Gateways canaries={new Set(running.flatMap(({ canaries }) => canaries))} />
    </section>
  )
}

type TierProps = {
  readonly title: string
  readonly state: string
  readonly children: ComponentChildren
}

function Tier({ title, state, children }: TierProps) {
  return (
    <div class="tier">
      <div class="tier-label">
        <h2>{title}</h2>
        <p>{state}</p>
      </div>
      <div class="tier-body">{children}</div>
    </div>
  )
}

function Change({ cluster, rollouts }: MapProps & { readonly rollouts: readonly RolloutStatus[] }) {
  const { data } = useApi<History>('v1/history?effects=true&selfService=true&limit=1', {
    on: ['*'],
  })
  const [latest] = data?.items ?? []
  const revision = latest?.revision ?? cluster.revision
  const state = cluster.leader === null ? 'New ones need a leader' : 'Enters at the leader'
  return (
    <Tier title="Latest change" state={state}>
      <div class="box box-change">
        <div class="box-title">
          <GitCommitHorizontal />
          {revision === 0 ? (
            'No changes yet'
          ) : (
            <a href={href(['history', String(revision)])}>Revision {revision}</a>
          )}
          {latest === undefined ? null : (
            <span class="box-note">
              {latest.author}, <Ago time={latest.at} />
            </span>
          )}
        </div>
        {latest === undefined ? null : (
          <p class="box-message">{latest.message ?? changesText(latest.changes)}</p>
        )}
        {rollouts.map(({ id, step, steps, canaries, gateways }) => (
          <p key={id} class="box-state">
            <span class="dot is-canary" /> Rollout {id}: step {step} of {steps.length}, on{' '}
            {canaries.length} of {formatCounted(gateways, 'gateway')}
          </p>
        ))}
      </div>
    </Tier>
  )
}

function ControlPlane({ cluster }: MapProps) {
  const { members, revision, term } = cluster
  const leader = members.find(({ name }) => name === cluster.leader)
  const followers = members.filter((member) => member !== leader)
  const count = (progress: Progress): number =>
    members.filter((member) => classifyMember(cluster, member) === progress).length
  const nodes = formatCounted(members.length, 'node')
  const state =
    count('unknown') > 0
      ? `${members.length - count('lost')} of ${nodes} responding`
      : `${count('current')} of ${nodes} in sync`
  const wires = followers.map((member) => {
    const progress = classifyMember(cluster, member)
    return { id: member.name, progress, version: progress === 'current' ? revision : null }
  })
  return (
    <Tier title="Control plane" state={state}>
      <Wires
        stage={0}
        wires={[{ id: 'leader', progress: leader ? 'current' : 'lost', version: revision }]}
      />
      <div class="boxes">
        <div class={leader ? 'box box-leader' : 'box is-lost'}>
          <div class="box-title">
            <Crown />
            <span>{leader?.name ?? 'No leader'}</span>
          </div>
          <p class="box-state">
            {leader
              ? `Leader · term ${term} · revision ${revision}`
              : 'An election needs a majority'}
          </p>
        </div>
      </div>
      {followers.length === 0 ? null : (
        <>
          <Wires stage={1} wires={wires} />
          <ul class="boxes" aria-label="Followers">
            {followers.map((member) => (
              <Follower key={member.name} {...{ cluster, member }} />
            ))}
          </ul>
        </>
      )}
    </Tier>
  )
}

function Follower({ cluster, member }: MapProps & { readonly member: Member }) {
  const progress = classifyMember(cluster, member)
  return (
    <li class={`box is-${progress}`}>
      <div class="box-title">
        <Server />
        <span title={member.name}>{member.name}</span>
      </div>
      <p class="box-state box-role">{member.role === 'learner' ? 'learner' : member.state}</p>
      <p class="box-state">
        <span class={`dot is-${progress}`} />{' '}
        {member.healthy ? formatLag(findLag(cluster, member)) : 'Not responding'}
      </p>
    </li>
  )
}

function formatLag(lag: number | null): string {
  if (lag === null) return 'Lag unknown'
  return lag === 0 ? 'In sync' : `${formatCount(lag)} ${lag === 1 ? 'entry' : 'entries'} behind`
}

type CanaryProps = { readonly canaries: ReadonlySet<string> }

function Gateways({ canaries }: CanaryProps) {
  const { data, error } = useApi<GatewayList>('v1/gateways', { on: ['gateways', '*'] })
  const [isExpanded, setExpanded] = useState(false)
  const groups = listGroups(data?.items ?? [])
  if (groups.length === 0) {
    return (
      <Tier key="empty" title="Gateways" state="They serve the traffic">
        <Wires stage={2} wires={[{ id: '', progress: 'unknown', version: null }]} />
        <div class="boxes">
          <p class="box box-change box-empty">
            {data === null ? (
              (error?.message ?? 'Loading …')
            ) : (
              <a href={href(['gateways'])}>No gateway is connected</a>
            )}
          </p>
        </div>
      </Tier>
    )
  }
  const all = groups.flatMap(({ gateways }) => gateways)
  const current = all.filter(({ progress }) => progress === 'current').length
  const shown = groups.slice(0, isExpanded ? undefined : GROUPS_SHOWN)
  const late = groups.slice(shown.length).filter(({ progress }) => progress !== 'current').length
  return (
    <Tier
      title="Gateways"
      state={`${formatCount(current)} of ${formatCount(all.length)} up to date`}
    >
      <Wires
        stage={2}
        wires={shown.map(({ name, progress, revision }) => ({
          id: name,
          progress,
          version: revision,
        }))}
      />
      <ul class="boxes" aria-label="Gateway groups">
        {shown.map((group) => (
          <GroupBox key={group.name} {...{ group, canaries }} />
        ))}
      </ul>
      {groups.length > GROUPS_SHOWN ? (
        <button type="button" class="plain" onClick={() => setExpanded(!isExpanded)}>
          {isExpanded
            ? 'Show fewer groups'
            : `Show all ${groups.length} groups${late === 0 ? '' : `, ${late} more not up to date`}`}
        </button>
      ) : null}
    </Tier>
  )
}

function GroupBox({ group, canaries }: CanaryProps & { readonly group: Group }) {
  const { name, gateways, progress, revision } = group
  const alike = gateways.filter((gateway) => gateway.progress === progress).length
  return (
    <li class={`box is-${progress}`}>
      <div class="box-title">
        <Boxes />
        <a href={href(['gateways'], { q: `group:${name}` })} title={name}>
          {name}
        </a>
      </div>
      <div class="dots" aria-hidden="true">
        {gateways.slice(0, DOTS_MAX).map((each) => (
          <span
            key={each.name}
            class={`dot is-${each.progress === 'current' && canaries.has(each.name) ? 'canary' : each.progress}`}
            title={`${each.name}: ${GATEWAY_STATES[each.progress]}`}
          />
        ))}
        {gateways.length > DOTS_MAX ? `+${formatCount(gateways.length - DOTS_MAX)}` : null}
      </div>
      <p class="box-state">
        {formatCount(alike)} of {formatCount(gateways.length)} {GATEWAY_STATES[progress]}
      </p>
      {revision === null ? null : <p class="box-state">Revision {revision}</p>}
    </li>
  )
}
