import type { Gateway } from '#shared/api/gateways.ts'
import type { Member } from '#shared/api/cluster.ts'
import { Notice } from '../components/notice.tsx'

/** Lists the alarms of nodes or gateways. Shows nothing if there are none. */
export function Alarms({ sources }: { readonly sources: readonly (Member | Gateway)[] }) {
  const lines = sources.flatMap(({ name, alarms }) =>
    alarms.map((alarm) => `${name}, ${alarm.name}: ${alarm.reason}`),
  )
  if (lines.length === 0) return null
  return (
    <Notice type="error">
      <p>Alarms:</p>
      <ul>
        {lines.map((line) => (
          <li key={line}>{line}</li>
        ))}
      </ul>
    </Notice>
  )
}
