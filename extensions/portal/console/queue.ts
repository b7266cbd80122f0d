import { useApi, type LoadState } from '#extensions/console/web/shell/api.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import type { PORTAL } from '../contracts.ts'

/** The developers who wait for approval. */
export type Queue = ResponseOf<typeof PORTAL.listPortalRequests>

/** Loads the approval queue, and keeps it up to date. */
export function useQueue(): LoadState<Queue> {
  return useApi<Queue>('v1/portal/requests', { on: ['Consumer'] })
}
