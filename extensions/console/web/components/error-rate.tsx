import { isHighErrorRate } from '#shared/records/outcome.ts'
import { formatShare } from './format.ts'

/** The share of requests that failed, in red if it is a problem. */
export function ErrorRate({ errors, requests }: Readonly<Record<'errors' | 'requests', number>>) {
  return (
    <span class={isHighErrorRate(errors, requests) ? 'bad' : ''}>
      {formatShare(errors, requests)}
    </span>
  )
}
