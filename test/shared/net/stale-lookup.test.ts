import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { DNS_STALE_MS_MAX, withStaleAddresses, type LookupAll } from '#shared/net/stale-lookup.ts'

test('the last addresses of a name outlast a short fault of DNS, but not a long one', async () => {
  const found = [{ address: '192.0.2.1', family: 4 }]
  let nowMs = 0
  const system: LookupAll = (_name, _options, callback) =>
    nowMs === 0 ? callback(null, found) : callback(new Error('ENOTFOUND'), [])
  const lookup = promisify(withStaleAddresses(system, () => nowMs))
  await lookup('a.example', { all: true })
  nowMs = DNS_STALE_MS_MAX
  expect(await lookup('a.example', { all: true })).toEqual(found)
  await expect(lookup('b.example', { all: true })).rejects.toThrow('ENOTFOUND')
  nowMs++
  await expect(lookup('a.example', { all: true })).rejects.toThrow('ENOTFOUND')
})
