import { expect, test } from 'vitest'
import { outdatedUrls } from '#extensions/cache/plugin/policy/invalidation.ts'
import { fields, OPTIONS } from './support.ts'

const URL = 'https://a.example/x?y=1'

test.each([
  ['POST', 200, '', [URL]],
  ['PUT', 204, '', [URL]],
  ['DELETE', 303, '', [URL]],
  ['PATCH', 200, '', [URL]],
  ['M-SEARCH', 200, '', [URL]],
  ['POST', 404, '', []],
  ['POST', 500, '', []],
  ['GET', 200, 'Location: /z', []],
  ['HEAD', 200, '', []],
  ['OPTIONS', 200, '', []],
  ['PROPFIND', 207, '', []],
  ['POST', 201, 'Location: /z', [URL, 'https://a.example/z']],
  ['POST', 201, 'Location: z', [URL, 'https://a.example/z']],
  ['POST', 201, 'Location: https://A.example:443/z', [URL, 'https://a.example/z']],
  [
    'POST',
    200,
    'Content-Location: /z | Location: /w',
    [URL, 'https://a.example/w', 'https://a.example/z'],
  ],
  ['POST', 200, `Location: ${URL}`, [URL]],
  ['POST', 201, 'Location: https://b.example/z', [URL]],
  ['POST', 201, 'Location: http://a.example/z', [URL]],
  ['POST', 201, 'Location: http://[', [URL]],
])('RFC 9111 4.4: %s, then %i with "%s" invalidates: %j', (method, status, text, expected) => {
  expect(outdatedUrls({ method, url: URL }, { status, get: fields(text) }, OPTIONS)).toEqual(
    expected,
  )
})

test('a method whose responses are stored changes nothing', () => {
  const options = { methods: ['GET', 'POST'] } as const
  expect(
    outdatedUrls({ method: 'POST', url: URL }, { status: 200, get: fields('') }, options),
  ).toEqual([])
})
