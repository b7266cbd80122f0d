import type { WrittenMany } from '#shared/api/common.ts'
import { Notice } from '../../components/notice.tsx'

/** Reports which gateways serve a write, and why others do not. */
export function RolloutNotice({ written }: { readonly written: WrittenMany }) {
  const { warnings = [], ...rest } = written
  return (
    <>
      <Propagation written={rest} />
      {warnings.map((warning) => (
        <Notice key={warning} type="warning">
          {warning}
        </Notice>
      ))}
    </>
  )
}

function Propagation({ written }: { readonly written: WrittenMany }) {
  const { revision, rollout } = written
  if (rollout === undefined) return <Notice type="good">Saved as revision {revision}.</Notice>
  const { gateways, applied, behind } = rollout
  if (behind.length === 0) return <Notice type="good">{savedText(written)}</Notice>
  return (
    <Notice type="warning">
      <p>
        Saved as revision {revision}. {applied} of {gateways} gateways serve it. The others will
        follow when they can:
      </p>
      <ul>
        {behind.map(({ name, reason }) => (
          <li key={name}>
            <strong>{name}</strong> {reason}
          </li>
        ))}
      </ul>
    </Notice>
  )
}

/** One or two sentences about a save, and its first warning. */
export function savedText({ warnings: [warning] = [], ...written }: WrittenMany): string {
  return warning === undefined
    ? propagationText(written)
    : `${propagationText(written)} ${warning}.`
}

function propagationText({ id, revision, rollout }: WrittenMany): string {
  if (id !== undefined) return `Rollout ${id} has started. The change takes effect in steps.`
  const saved = `Saved as revision ${revision}.`
  const { gateways: count = 0, applied = 0, behind = [] } = rollout ?? {}
  if (behind.length > 0) return `${saved} ${applied} of ${count} gateways serve it so far.`
  if (count === 0) return `${saved} No gateway is connected in the affected groups.`
  return `${saved} ${count === 1 ? 'The gateway serves' : `All ${count} gateways serve`} it.`
}
