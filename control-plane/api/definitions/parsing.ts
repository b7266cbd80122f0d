import type { CheckResult } from '#shared/definitions/issues.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { parseGuarded } from '#shared/documents/guard/guard.ts'
import { tenantOf } from '../../access/caller.ts'
import { bodyBytesMax } from '../bodies/body.ts'
import type { IncomingCall } from '../calls.ts'

/** Validates a definition in the body of a call. Its documents wait for the turn of the caller's team. Rejects with OVERLOADED. */
export function parseForCaller(
  { api, request }: Pick<IncomingCall, 'api' | 'request'>,
  input: unknown,
  at: string,
): Promise<CheckResult<DefinitionInput>> {
  const { caller } = api.authenticator.admitted(request)
  const bytes = Number(request.headers['content-length'] ?? bodyBytesMax(api, request.path))
  return parseGuarded(input, at, { tenant: tenantOf(caller), bytes })
}
