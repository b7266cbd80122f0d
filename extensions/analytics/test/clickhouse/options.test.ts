import { expect, test } from 'vitest'
import { ANALYTICS_OPTIONS, parseClickhouseSettings } from '../../options.ts'
import type { Issue } from '#shared/base/errors.ts'
import { readOptions } from '#shared/process/options.ts'

function read(given: object) {
  const issues: Issue[] = []
  return { options: readOptions(ANALYTICS_OPTIONS, given, issues), issues }
}

test.each([
  [
    'clickhouse://host',
    { url: 'http://host:8123', database: 'raftway', username: 'default', password: '' },
  ],
  [
    'clickhouses://ada:p%40ss@[::1]/logs',
    { url: 'https://[::1]:8443', database: 'logs', username: 'ada', password: 'p@ss' },
  ],
  ['clickhouse://host:80/', { url: 'http://host:80', database: 'raftway' }],
])('--analytics %s selects ClickHouse', (store, settings) => {
  expect(parseClickhouseSettings(read({ store }).options)).toMatchObject(settings)
})

test.each([
  'http://a:secret@host',
  'clickhouse://a:secret@host/x"y',
  'clickhouse://host?password=secret',
  'clickhouse://a:secret%@host',
  'clickhouse://a:sec/ret@host',
])('--analytics %s is rejected without showing the password', (store) => {
  const { issues } = read({ store })
  expect(issues).toMatchObject([{ path: 'store' }])
  expect(JSON.stringify(issues)).not.toContain('sec')
})

test.each([
  "ReplicatedMergeTree('/one/path', '{replica}')",
  'MergeTree; DROP DATABASE x',
  'ReplacingMergeTree',
])('the engine %s is rejected', (engine) => {
  expect(read({ engine }).issues).toMatchObject([{ path: 'engine' }])
})

test.each([
  ['writers', { store: 'on', writers: 'gateways' }, {}],
  [
    'countriesFile',
    { store: 'clickhouse://host', writers: 'gateways' },
    { countriesFile: 'a.mmdb' },
  ],
  ['ca', { store: 'clickhouse://host' }, { ca: 'PEM' }],
])('%s is rejected where it would have no effect', (name, given, files) => {
  const issues = [expect.objectContaining({ path: `analytics.${name}` })]
  expect(() => parseClickhouseSettings({ ...read(given).options, ...files })).toThrow(
    expect.objectContaining({ issues }),
  )
})
