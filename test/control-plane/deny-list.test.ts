import { expect, test } from 'vitest'
import { denyList } from '#control-plane/main.ts'
import { checkServerOptions } from '#control-plane/options.ts'
import { DENIED_NETWORKS } from '#shared/addresses/denied-targets.ts'
import { SILENT } from '#shared/base/logger.ts'

function placesOf(denyTargets: readonly string[]): ReturnType<typeof denyList> | null {
  const checked = checkServerOptions({
    name: 'n1',
    dataDir: 'x',
    api: { host: '127.0.0.1', port: 0 },
    peer: { host: '::1', port: 0 },
    join: [],
    expect: null,
    advertiseApi: null,
    advertisePeer: null,
    denyTargets: [...denyTargets],
    logger: SILENT,
  })
  return checked.ok ? denyList(checked.options, '[::1]:7401') : null
}

test('a node denies requests to its own peer port, and the networks in its options instead of the defaults', () => {
  const ownPorts = [{ host: '::1', port: 7401, name: 'the peer port of this node' }]
  expect(placesOf([])).toEqual({ networks: DENIED_NETWORKS, ownPorts })
  expect(placesOf(['10.0.0.0/8'])).toEqual({ networks: ['10.0.0.0/8'], ownPorts })
  expect(placesOf(['default', '::1'])).toEqual({ networks: [...DENIED_NETWORKS, '::1'], ownPorts })
  expect(placesOf(['none'])).toEqual({ networks: [], ownPorts })
  expect(placesOf(['10.0.0.1/8'])).toBeNull()
})
