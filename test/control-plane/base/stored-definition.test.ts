import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { StoredDefinition, UnreadInput } from '#control-plane/base/stored-definition.ts'
import { DEFINITION_TEXTS_CHARS_KEPT, inputText } from '#shared/definitions/text.ts'

function upstream(label: string): DefinitionInput {
  const parsed = parseDefinition({
    kind: 'Upstream',
    name: 'u',
    labels: Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`note-${at}`, label])),
    spec: { targets: [{ url: 'http://10.0.0.1:9000' }] },
  })
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues))
  return parsed.value
}

const NUMBERS = { revision: 7, createdRevision: 3 }

test('text, digest and value of a definition agree, however it was created', () => {
  const input = upstream('ä"\\')
  const { kind, name, labels, spec } = input
  const turned = { spec, labels, name, kind } as DefinitionInput
  const unread = new UnreadInput(kind, name, JSON.stringify(input))
  const value = { ...input, ...NUMBERS }
  for (const stored of [
    ...[input, turned, unread].map((each) => StoredDefinition.written(each, NUMBERS)),
    StoredDefinition.of(value),
  ]) {
    expect(stored).toMatchObject({ kind, name, ...NUMBERS })
    expect(stored.digest).toBe(hash('sha256', stored.text, 'latin1'))
    expect(stored.text).toBe(JSON.stringify(value))
    expect(stored.value).toEqual(value)
    expect(stored.value).toBe(stored.value)
    expect(JSON.stringify(stored)).toBe(stored.text)
  }
})

test('a definition without labels has none in its text', () => {
  const { kind, name, spec } = upstream('')
  const input = { kind, name, spec } as DefinitionInput
  expect(StoredDefinition.written(input, NUMBERS).text).toBe(
    JSON.stringify({ ...input, ...NUMBERS }),
  )
})

test('the text of an input is its JSON, even after many others were cached', () => {
  const label = 'ä'.repeat(60)
  const count = Math.ceil((2.5 * DEFINITION_TEXTS_CHARS_KEPT) / (20 * 60))
  const inputs = Array.from({ length: count }, () => upstream(label))
  const isRight = (one: DefinitionInput) => inputText(one) === JSON.stringify(one)
  expect(inputs.every(isRight)).toBe(true)
  expect(inputs.toReversed().every(isRight)).toBe(true)
})
