import { targetUrl } from '../parts/network.ts'
import type { Remarks } from '../parts/remarks.ts'
import type { UpstreamSpec } from '../../../shared/definitions/upstreams/upstream.ts'
import type { Backend, Placed } from './documents.ts'

const BALANCES: Readonly<Record<string, UpstreamSpec['balance']>> = {
  least_conn: 'least-connections',
  ip_hash: 'ip-hash',
}

/** `timeouts` are those of the old gateway, which waits longer than this one does by default. */
export function upstreamOf(
  { value, place }: Placed<Backend>,
  timeouts: UpstreamSpec['timeouts'],
  remarks: Remarks,
): UpstreamSpec {
  const { backend_protocol: scheme, servers, balance_algorithm: balance } = value
  const targets = (servers ?? []).map(({ host, port }) => ({ url: targetUrl(scheme, host, port) }))
  const name = value.backend_host ?? ''
  const isPattern = /^[*.]/.test(name)
  if (isPattern) {
    remarks.lost(
      `${place}.backend_host`,
      'the target gets the Host of the client: parts of it cannot be inserted into another name',
    )
  }
  const strategy = BALANCES[balance ?? '']
  return {
    targets,
    ...(strategy === undefined || targets.length < 2 ? {} : { balance: strategy }),
    ...(name === '' || isPattern ? {} : { hostHeader: name }),
    timeouts,
  }
}
