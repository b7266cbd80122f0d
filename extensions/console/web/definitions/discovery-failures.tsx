import type { DiscoveryFailure, TargetList } from '#shared/api/gateways.ts'
import { formatSentence, formatSome } from '../components/format.ts'
import { Notice } from '../components/notice.tsx'
import { useApi, type LoadState } from '../shell/api.ts'

/** Loads what the gateways report about targets and their discovery, and keeps it up to date. */
export function useTargetList(): LoadState<TargetList> {
  return useApi<TargetList>('v1/targets', { everyMs: 5_000 })
}

/** Explains why gateways cannot discover the targets of upstreams. Shows nothing if there are no failures. */
export function DiscoveryFailures({
  failures,
}: {
  readonly failures: readonly DiscoveryFailure[]
}) {
  if (failures.length === 0) return null
  return (
    <Notice type="error">
      {failures.map(({ upstream, reason, gateways }) => (
        <p key={upstream}>
          Discovery of <code>{upstream}</code> is failing on {formatSome(gateways)}.{' '}
          {formatSentence(reason)}
        </p>
      ))}
    </Notice>
  )
}
