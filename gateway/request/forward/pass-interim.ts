import type { CompiledUpstream } from '../../../shared/routing/types.ts'
import type { Fields } from '../../../shared/http1/fields.ts'
import type { RequestContext } from '../context.ts'
import { httpDate } from '../../http/http-date.ts'
import { rewriteResponse } from './rewrite-response.ts'

/**
 * Forwards an interim response (1xx). Over HTTP/1.1 only 100, unless the upstream allows all: some programs and caches mistake the
 * others for the final response.
 */
export function passInterim(
  { exchange }: RequestContext,
  { earlyHints }: CompiledUpstream,
  { status, fields }: { readonly status: number; readonly fields: Fields },
): void {
  const isForAll = status === 100 || earlyHints === 'all'
  if (isForAll || exchange.protocol === 'HTTP/2') {
    exchange.inform(status, rewriteResponse(fields, httpDate))
  }
}
