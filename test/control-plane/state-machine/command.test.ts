// @module-tag isolated
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import {
  decodeCommand,
  encodeCommand,
  operationText,
} from '#control-plane/state-machine/command.ts'
import type { WriteCommand } from '#control-plane/ports.ts'
import { levelOfCommand } from '#control-plane/state-machine/feature-level.ts'
import { readInput, StoredDefinition, UnreadInput } from '#control-plane/base/stored-definition.ts'
import { OWN_RELEASE } from '#shared/base/features.ts'
import { api, del, put, write } from './samples.ts'
import { ENTRY_BYTES_MAX } from '#control-plane/base/framing.ts'

const COMMAND = write([put(api('pets', null, { team: 'käse 🧀' }), 3), del('Upstream', 'old')], {
  message: 'why',
  ifConfigRevision: 7,
})

/** A plain copy of a command, whether its definitions are parsed or not. */
function plain({ level: _level, ...command }: WriteCommand): unknown {
  const operations = command.operations.map((each) =>
    each.op === 'put' ? { ...each, definition: readInput(each.definition) } : each,
  )
  return { ...command, operations }
}

function throughLog(command: WriteCommand): WriteCommand {
  const decoded = decodeCommand(encodeCommand(command))
  if (decoded.type !== 'write') throw new Error('a write stays a write')
  return decoded
}

test('a command survives encoding, and encodes to the same bytes again', () => {
  const data = encodeCommand(COMMAND)
  expect(data[0]).toBe(1)
  expect(plain(throughLog(COMMAND))).toEqual(COMMAND)
  expect(encodeCommand(decodeCommand(data))).toEqual(data)
  expect(throughLog(COMMAND).level).toBe(levelOfCommand(COMMAND))
})

test('definitions from the log are parsed only when they are used', () => {
  const [first] = throughLog(COMMAND).operations
  expect(first).toMatchObject({
    op: 'put',
    definition: { kind: 'Api', name: 'pets' },
    ifRevision: 3,
  })
  expect(first?.op === 'put' && first.definition).toBeInstanceOf(UnreadInput)
})

test('a stored definition does not keep its command in memory', () => {
  const message = 'x'.repeat(200_000)
  const kept: StoredDefinition[] = []
  const before = heapBytes()
  for (let at = 0; at < 50; at++) {
    const command = throughLog(write([put(api(`a-rather-long-name-${at}`))], { message }))
    const [operation] = command.operations
    if (operation?.op !== 'put') throw new Error('a put stays a put')
    const numbers = { revision: 1, createdRevision: 1 }
    const stored = StoredDefinition.written(operation.definition, numbers)
    expect(stored.digest).toHaveLength(32)
    kept.push(stored)
  }
  expect((heapBytes() - before) / kept.length).toBeLessThan(50_000)
})

function heapBytes(): number {
  setFlagsFromString('--expose-gc')
  ;(runInNewContext('gc') as () => void)()
  return getHeapStatistics().used_heap_size
}

test('a command is valid JSON after its first byte', () => {
  const unknown = structuredClone(api('odd'))
  for (const command of [write([]), COMMAND, write([put(unknown, 4), del('Api', 'old')])]) {
    const text = Buffer.from(encodeCommand(command)).toString('utf8', 1)
    expect(JSON.parse(text)).toMatchObject(command)
  }
})

test('the fingerprint of a request depends on the JSON of its operations', () => {
  const asked = { ...put(api('pets')), ifChanged: true } as const
  const operations = [asked, put(structuredClone(api('odd')), 4), del('Api', 'old')]
  expect(`[${operations.map(operationText).join()}]`).toBe(JSON.stringify(operations))
})

test('text in a command is never mistaken for the structure around it', () => {
  const looksAlike =
    ',"operations":[{"op":"put","definition":{"kind":1},"ifRevision":null}],"lengths":[1]'
  const labels = { first: '', ifRevision: 'null}', operations: ',"ifRevision":7' }
  const labelled = api('pets', null, labels)
  const { kind, name, spec } = labelled
  for (const command of [
    write([put(labelled, 7)], { message: looksAlike, key: looksAlike, author: looksAlike }),
    write([put(labelled)], { ifConfigRevision: 3 }),
    write([put({ spec, name, kind } as typeof labelled)]),
    write([put(labelled), put(api('other'), 2)]),
    write([del('Api', 'old', 1), put(labelled), del('Upstream', 'old')]),
  ]) {
    expect(plain(throughLog(command))).toEqual(command)
  }
})

test('a write with wrong lengths is reported as damaged', () => {
  const text = Buffer.from(encodeCommand(COMMAND)).toString('latin1')
  const wrong = text.replace(/"lengths":\[(\d+)/, (_, length) => `"lengths":[${Number(length) - 1}`)
  expect(() => decodeCommand(Buffer.from(wrong, 'latin1'))).toThrow(
    expect.objectContaining({ code: 'STORAGE_CORRUPT' }),
  )
})

test('a member command survives encoding', () => {
  const member = {
    type: 'member',
    address: { id: 7, name: 'n', api: 'http://a', peer: 'p' },
  } as const
  expect(decodeCommand(encodeCommand(member))).toEqual(member)
})

test('a key named __proto__ survives encoding', () => {
  const labels = JSON.parse('{"__proto__":"x"}') as Record<string, string>
  const definition = { ...api('a'), labels }
  const decoded = plain(throughLog(write([put(definition)])))
  expect(JSON.stringify(decoded)).toContain('"labels":{"__proto__":"x"}')
})

test.each([
  ['no bytes', new Uint8Array(0), /no bytes/],
  ['format 0', Uint8Array.of(0, 0x7b, 0x7d), /is not a command/],
  ['broken JSON', encodeCommand(COMMAND).slice(0, -1), /cannot be read/],
  ['broken UTF-8', Uint8Array.of(1, 0x22, 0xff, 0x22), /cannot be read/],
  ['no object', Uint8Array.of(1, 0x31), /is not a command/],
  [
    'a write without operations',
    Uint8Array.from(Buffer.from('\u0001{"type":"write"}')),
    /is not a command/,
  ],
])('%s is never skipped', (_, data, message) => {
  expect(() => decodeCommand(data)).toThrow(
    expect.objectContaining({ code: 'STORAGE_CORRUPT', message: expect.stringMatching(message) }),
  )
})

test.each([
  ['a later format', Uint8Array.of(2, 0x7b, 0x7d), /format 2.*upgrade this node/],
  ['a later type', encodeCommand({ ...COMMAND, type: 'later' } as never), /type later.*upgrade/],
  [
    'a later kind of definition',
    // The leader of that version has computed the level.
    encodeCommand({ ...write([put({ ...api('a'), kind: 'Site' } as never)]), level: 1 }),
    /kind Site.*upgrade this node/,
  ],
  [
    'a known kind of definition that says what only a later version knows',
    encodeCommand({ ...COMMAND, level: OWN_RELEASE.featureLevel + 1 }),
    /feature level \d+.*upgrade this node/,
  ],
])('%s is distinguished from corruption', (_, data, message) => {
  expect(() => decodeCommand(data)).toThrow(
    expect.objectContaining({ code: 'VERSION_TOO_OLD', message: expect.stringMatching(message) }),
  )
})

test('a command that exceeds the size of an entry is refused before it is proposed', () => {
  const large = write([], { message: 'x'.repeat(ENTRY_BYTES_MAX) })
  expect(() => encodeCommand(large)).toThrow(expect.objectContaining({ code: 'BODY_TOO_LARGE' }))
})
