import type { RolloutStatus } from '#shared/api/rollouts.ts'
import { formatCounted } from '../components/format.ts'
import { useAction } from '../components/hooks.ts'
import { Problem } from '../components/notice.tsx'
import { Ago } from '../components/time.tsx'
import { toast } from '../components/toast.tsx'
import { call, useApi } from '../shell/api.ts'
import { href } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import { changesText } from '../history/changes-text.ts'

const PROGRESS_MS = 2_000
const ENDED_SHOWN = 3
const BADGES = { running: 'accent', promoted: 'good', halted: 'bad', aborted: '' } as const

type List = { readonly items: readonly RolloutStatus[] }

/** The running rollouts and the latest ended ones. Shows nothing if there are none. */
export function Rollouts() {
  const { data } = useApi<List>('v1/rollouts', { on: ['Rollout'] })
  const items = data?.items.filter(({ state }, at) => state === 'running' || at < ENDED_SHOWN) ?? []
  if (items.length === 0) return null
  return (
    <section class="panel" aria-label="Rollouts">
      <h2>Rollouts</h2>
      <ul class="rows">
        {items.map((each) => (
          <Rollout key={`${each.id} ${each.revision}`} listed={each} />
        ))}
      </ul>
    </section>
  )
}

function Rollout({ listed }: { readonly listed: RolloutStatus }) {
  const path = listed.state === 'running' ? `v1/rollouts/${listed.id}` : null
  const { data } = useApi<RolloutStatus>(path, { everyMs: PROGRESS_MS })
  const { id, state, step, steps, canaries, gateways, reason, message, changes, ...rest } =
    data ?? listed
  const mayWrite = useMay('write')
  return (
    <li>
      <div>
        <span class={`badge ${BADGES[state]}`}>{state}</span>{' '}
        <a href={href(['history', state === 'promoted' ? String(rest.revision) : id])}>
          {message ?? changesText(changes)}
        </a>
        <div class="muted">
          Rollout {id}, step {step} of {steps.length}, on {canaries.length} of{' '}
          {formatCounted(gateways, 'gateway')}. Started by {rest.author},{' '}
          <Ago time={rest.startedAt} />
        </div>
        <div>{reason}</div>
      </div>
      {state === 'running' && mayWrite ? (
        <div class="actions">
          <EndButton id={id} verb="promote" label="Promote" />
          <EndButton id={id} verb="abort" label="Abort" />
        </div>
      ) : null}
    </li>
  )
}

function EndButton({ id, verb, label }: Readonly<Record<'id' | 'verb' | 'label', string>>) {
  const { run, isBusy, error } = useAction(async () => {
    const { state } = await call<RolloutStatus>(`POST v1/rollouts/${id}/${verb}`, { json: {} })
    toast(`Rollout ${id} is ${state}.`)
  })
  return (
    <>
      <button type="button" disabled={isBusy} onClick={run}>
        {label}
      </button>
      {error === null ? null : <Problem error={error} />}
    </>
  )
}
