// @module-tag isolated
// @module-tag slow
/**
 * Goal: no schema and no body blocks a worker for more than 50 ms. Method: the worst schemas and bodies that we could think of, sent
 * through a real worker. Between two turns of its event loop, its thread may use only so much processor time. Wall time would measure
 * what else runs on the machine.
 */
import { setImmediate as setImmediateAsync } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { testPlugin, type TestGateway } from 'raftway/testing'
import validate from '../plugin.ts'
import type { ValidateOptions } from '../options.ts'
import { leastMs, longestTurnMs } from '#test/processor-time.ts'
import { openRaw, readToEnd } from '#test/gateway/support/raw-client.ts'

const HOLD_MS_MAX = 50
const MIB = 1024 * 1024

/** Repeats a part until a JSON list has about this many bytes. */
function listOf(part: (at: number) => string, bytes = MIB): string {
  const parts: string[] = []
  for (let length = 2; ;) {
    const next = part(parts.length)
    length += next.length + 1
    if (length > bytes) break
    parts.push(next)
  }
  return `[${parts.join()}]`
}

function membersOf(count: number, part: (at: number) => string): string {
  return `{${Array.from({ length: count }, (_, at) => part(at)).join()}}`
}

function nested(levels: number, inner: string): string {
  return '['.repeat(levels) + inner + ']'.repeat(levels)
}

function schemas<T>(count: number, make: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => make(at))
}

/** Sends a body, and measures from its last byte on, because the client shares this thread and is busy with the earlier bytes. */
async function holdOf(worker: TestGateway, body: string, statuses: Set<string>): Promise<number> {
  const bytes = Buffer.from(body)
  const socket = await openRaw(worker.port)
  socket.write(
    `POST / HTTP/1.1\r\nHost: shop.example\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: ${bytes.length}\r\n\r\n`,
  )
  await new Promise((resolve) => socket.write(bytes.subarray(0, -1), resolve))
  for (let turn = 0; turn < 100; turn++) await setImmediateAsync()
  return longestTurnMs(async () => {
    const answer = readToEnd(socket)
    socket.write(bytes.subarray(-1))
    statuses.add((await answer).slice(9, 12))
  })
}

const ANYTHING = { title: 'anything' }
const RECURSIVE = {
  $defs: {
    a: {
      anyOf: [
        { type: 'integer' },
        ...schemas(3, () => ({ type: 'array', items: { $ref: '#/$defs/a' } })),
      ],
    },
  },
  $ref: '#/$defs/a',
}

type Case = readonly [name: string, schema: NonNullable<ValidateOptions['body']>, body: string]

const CASES: readonly Case[] = [
  ['many numbers', { items: { type: 'integer' } }, listOf(() => '1')],
  ['many names in one object', ANYTHING, membersOf(49_000, (at) => `"name-${at}":1`)],
  [
    'many different names',
    ANYTHING,
    `[${schemas(5, (list) => membersOf(9_900, (at) => `"name-${list}-${at}":1`)).join()}]`,
  ],
  ['many objects', ANYTHING, listOf((at) => `{"a${at}":1,"b${at}":1}`, 250_000)],
  ['many empty objects', ANYTHING, listOf(() => '{}')],
  ['many levels', ANYTHING, nested(500_000, '')],
  ['many lists of many levels', ANYTHING, listOf(() => nested(98, ''))],
  ['a name that comes twice', ANYTHING, `{"a":1,"a":${listOf(() => '1', 130_000)}}`],
  [
    'one long text',
    { minLength: MIB, pattern: '^(x+x+)+y$' },
    JSON.stringify('x'.repeat(MIB - 100)),
  ],
  ['equal elements', { uniqueItems: true }, listOf((at) => String(at), 900_000)],
  [
    'equal elements on each level',
    schemas(84, () => 0).reduce<Record<string, unknown>>(
      (items) => ({ uniqueItems: true, items }),
      {},
    ),
    nested(
      90,
      listOf((at) => String(at), 500_000),
    ),
  ],
  [
    'many values',
    { items: { enum: schemas(9_000, (at) => ({ at })) } },
    listOf((at) => `{"at":${at}}`, 110_000),
  ],
  ['recursion that doubles', RECURSIVE, nested(80, '"x"')],
  [
    'names with a pattern',
    { propertyNames: { pattern: '^(a|b|ab)*x{1,300}$' } },
    membersOf(9_900, (at) => `"abab${at}":1`),
  ],
  [
    'many patterns of names',
    { patternProperties: Object.fromEntries(schemas(200, (at) => [`^[a-z]{1,9}${at}$`, {}])) },
    membersOf(9_900, (at) => `"name${at}":1`),
  ],
  [
    'unevaluated properties',
    { allOf: schemas(200, () => ({ additionalProperties: true })), unevaluatedProperties: false },
    membersOf(9_900, (at) => `"name${at}":1`),
  ],
  [
    'an expression with many states',
    { items: { pattern: '(a|b)*a(a|b){500}$' } },
    listOf((at) => JSON.stringify('abbab'.repeat(at % 50)), 900_000),
  ],
  [
    'an expression with many states, and a long text',
    { pattern: '(a|b)*a(a|b){500}$' },
    // A fast machine matches a text that repeats itself before the deadline.
    JSON.stringify(
      schemas(45_000, (at) => at.toString(2))
        .join('')
        .replaceAll('0', 'a')
        .replaceAll('1', 'b'),
    ),
  ],
  [
    'many lengths',
    { allOf: schemas(2_000, () => ({ minLength: 600_000 })) },
    JSON.stringify('x'.repeat(MIB - 100)),
  ],
  [
    'required names',
    { items: { not: { required: schemas(9_000, (at) => `n${at}`) } } },
    listOf(() => '{"n0":1}', 110_000),
  ],
  [
    'formats',
    { items: { format: 'email' } },
    listOf((at) => `"${'a.'.repeat(20)}${at}@${'a-'.repeat(9)}b.example"`),
  ],
]

/** 400: the body is not valid. 413: checking it would exceed a bound. */
const REFUSED: Readonly<Record<string, number>> = {
  'many empty objects': 413,
  'many levels': 413,
  'many lists of many levels': 413,
  'one long text': 400,
  'many values': 400,
  'recursion that doubles': 413,
  'names with a pattern': 400,
  'many patterns of names': 413,
  'unevaluated properties': 413,
  'an expression with many states': 400,
  'an expression with many states, and a long text': 413,
  'many lengths': 413,
}

test.each(CASES)('%s', async (name, body, text) => {
  await using gateway = await testPlugin(validate, { body })
  const statuses = new Set<string>()
  expect(await leastMs(HOLD_MS_MAX, () => holdOf(gateway, text, statuses))).toBeLessThan(
    HOLD_MS_MAX,
  )
  expect([...statuses]).toEqual([String(REFUSED[name] ?? 200)])
})
