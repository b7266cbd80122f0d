import { parseDocument } from 'yaml'
import { expect, test } from 'vitest'
import { withoutSource } from '#shared/text/yaml-message.ts'

test.each([
  'a: *hunter2\n',
  '  - x\n hunter2\n- hunter2',
  'a: |hunter2\n x',
  'key: "\\u12hunter2"',
  'a: "x"\n"hunter2',
  'a: "\\hunter2',
  '] hunter2',
  '- - - a\n  : hunter2: {',
])('the message about %j does not quote it', (text) => {
  const document = parseDocument(text, { prettyErrors: false })
  const messages = document.errors.map((error) => error.message)
  try {
    document.toJS()
  } catch (error) {
    messages.push(String(error))
  }
  expect(messages).not.toEqual([])
  for (const message of messages) expect(withoutSource(message)).not.toMatch(/hun/)
})

test('other messages stay unchanged', () => {
  expect(withoutSource('Missing closing "quote')).toBe('Missing closing "quote')
})
