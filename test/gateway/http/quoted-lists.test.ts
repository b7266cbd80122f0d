import { expect, test } from 'vitest'
import { listElements } from '#gateway/http/quoted-lists.ts'

test.for([
  ['', ['']],
  ['a', ['a']],
  [' a , b=1;c ,', ['a', 'b=1;c', '']],
  ['a="1, 2", b', ['a="1, 2"', 'b']],
  ['a="1\\", 2", b="\\\\", c', ['a="1\\", 2"', 'b="\\\\"', 'c']],
  // An unclosed quotation mark must not swallow what follows.
  ['a="1, b=2', ['a="1', 'b=2']],
  ['a="1\\, b="2, 3"', ['a="1\\', 'b="2, 3"']],
] as const)('the elements of %j are %j', ([text, elements]) => {
  expect(listElements(text)).toEqual(elements)
})
