// Goal: a Sink specifies exactly one destination, and every error has a path. Method: a table of definitions.
import { expect, test } from 'vitest'
import { parseDefinition } from '#shared/definitions/parse.ts'

const PLACES = {
  http: { url: 'https://logs.example.com/in', authorization: { secret: 's' }, compression: 'zstd' },
  kafka: { brokers: ['k1:9093', '[::1]:9093'], topic: 'access', key: 'consumer', tls: false },
  clickhouse: { url: 'https://ch:8443', table: 'logs.access', createTable: true },
  opensearch: { url: 'http://os:9200', index: 'access-{date}' },
  postgres: { url: 'postgres://raftway@db:5432/logs', table: 'public.access' },
  s3: { bucket: 'access-logs', region: 'eu-central-1', prefix: 'raftway/' },
  syslog: { url: 'tls://logs.example.com:6514', facility: 16 },
  otlp: { url: 'http://collector:4318/v1/logs' },
}

function issuesOf(spec: object): readonly string[] {
  const parsed = parseDefinition({ kind: 'Sink', name: 'x', spec })
  return parsed.ok ? [] : parsed.issues.map(({ path, message }) => `${path}: ${message}`)
}

test.each(Object.entries(PLACES))('a Sink can send to %s', (type, place) => {
  const only = { apis: ['shop'], labels: { team: 'a' }, statuses: ['5xx', 404] }
  const batch = { recordsMax: 10, bytesMax: 1_000_000, interval: '1s' }
  expect(issuesOf({ [type]: place, only, without: ['client'], batch })).toEqual([])
})

test.each([
  [{}, /^spec: must have exactly one of `http`, `kafka`/],
  [{ http: PLACES.http, otlp: PLACES.otlp }, /^spec: must have exactly one of/],
  [{ http: PLACES.http, without: ['time'] }, /^spec\.without\.0: /],
  [{ http: PLACES.http, without: ['cleint'] }, /^spec\.without\.0: .*client/],
  [{ http: { url: 'https://u:p@h/' } }, /^spec\.http\.url: .*without credentials/],
  [{ kafka: { ...PLACES.kafka, brokers: ['k1'] } }, /^spec\.kafka\.brokers\.0: must be HOST:PORT/],
  [{ kafka: { ...PLACES.kafka, password: 'hunter2' } }, /^spec\.kafka\.password: /],
  [{ postgres: { url: 'postgres://u:p@db/logs', table: 'a' } }, /^spec\.postgres\.url: .*password/],
  [{ postgres: { ...PLACES.postgres, table: 'a; drop' } }, /^spec\.postgres\.table: /],
  [{ syslog: { url: 'syslog://x' } }, /^spec\.syslog\.url: must be tls:/],
  [{ http: PLACES.http, only: { statuses: ['6xx'] } }, /^spec\.only\.statuses\.0: /],
])('an invalid Sink is rejected with the path of the error: %j', (spec, expected) => {
  const issues = issuesOf(spec)
  expect(issues).toHaveLength(1)
  expect(issues[0]).toMatch(expected)
  expect(issues[0]).not.toContain('hunter2')
})
