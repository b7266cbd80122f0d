import { expect, test } from 'vitest'
import { raftway } from '#test/cli/terminal.ts'

test.for([
  [
    'server start --backup-to s3://Bad_Bucket',
    'The name of a bucket has 3 to 63 lower-case letters',
  ],
  ['server start --backup-to /no/such --backup-keep 0', '--backup-keep: must be at least 1\n'],
] as const)('%s: exit 2 and a reason', async ([line, reason]) => {
  const { exit, out, said } = await raftway(line.split(' '))
  expect(said).toContain(reason)
  expect(said).toMatch(/See: raftway .*--help/)
  expect([exit, out]).toEqual([2, ''])
})
