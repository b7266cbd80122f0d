import { useLoaded } from '#extensions/console/web/components/hooks.ts'
import { Notice } from '#extensions/console/web/components/notice.tsx'
import { ApiError, call } from '#extensions/console/web/shell/api.ts'
import type { PanelProps } from '#extensions/console/web/shell/extensions.tsx'
import type { Impact } from '../contracts.ts'
import { describeEffect, describeImpact, describeOpened } from '../impact/wording.ts'

/** Shows what saving a definition would do to the requests of the last 24 hours. */
export function ImpactPanel({ name, proposed }: PanelProps) {
  const json = { operations: [{ ...proposed, op: 'put' }] }
  const { data, error } = useLoaded(() => call<Impact>('POST v1/impact', { json }), name)
  // The dialog itself reports invalid definitions.
  const isSilent = ['ANALYTICS_OFF', 'INVALID_DEFINITION']
  if (error instanceof ApiError && isSilent.includes(error.code)) return null
  if (error instanceof Error) return <p class="muted">The impact is unknown: {error.message}</p>
  if (data === null) return <p class="muted">Checking the requests of the last 24 hours …</p>
  const { effects, missing } = data
  const gap = missing.length === 0 ? '' : ` The records of ${missing.join(' and ')} are missing.`
  const summary = `Last 24 hours:${gap} ${describeImpact(data)}`
  const opened = describeOpened(data)
  if (effects.length + opened.length === 0) return <p class="muted">{summary}</p>
  return (
    <Notice type="warning">
      {opened.map((warning) => (
        <p key={warning}>{warning}</p>
      ))}
      <p>{summary}</p>
      <ul aria-label="Impact">
        {effects.map(describeEffect).map(({ what, where, who }, at) => (
          <li key={at}>
            {what} <code>{where}</code> {who}
          </li>
        ))}
      </ul>
    </Notice>
  )
}
