// Goal: every rule of RFC 7541 holds, by section. Method: blocks written by hand, and the examples of appendix C.
// ../fuzz/ compares with node:http2.
import { describe, expect, test } from 'vitest'
import { HpackDecoder } from '#gateway/http/http2/hpack/decoder.ts'
import { encodedBytesMax, HpackEncoder } from '#gateway/http/http2/hpack/encoder.ts'
import { huffmanLength, readHuffman, writeHuffman } from '#gateway/http/http2/hpack/huffman.ts'

const fresh = (tableBytes?: number) => new HpackDecoder(65_536, tableBytes)
const hex = (text: string) => Buffer.from(text, 'latin1').toString('hex')
const plain = (text: string) => text.length.toString(16).padStart(2, '0') + hex(text)
const entering = (name: string, value: string) => `40${plain(name)}${plain(value)}`
const broken = (reason: string) => ({ type: 'broken', reason: expect.stringContaining(reason) })

/** Decodes a block that is embedded in other bytes. */
function decode(block: string, decoder = fresh()) {
  const bytes = Buffer.from(`ff${block.replaceAll(' ', '')}0101`, 'hex')
  return decoder.decode(bytes, 1, bytes.length - 2)
}

function encode(fields: string[], encoder = new HpackEncoder(), neverIndexed?: string[]): string {
  const out = Buffer.alloc(3 + encodedBytesMax(fields))
  const end = encoder.encode(fields, out, 3, neverIndexed)
  expect(end).toBeLessThanOrEqual(out.length)
  return out.toString('hex', 3, end)
}

/** Reads the dynamic table by index, newest first. The decoder is broken afterwards. */
function dynamicTable(decoder: HpackDecoder): string[] {
  const fields: string[] = []
  for (let index = 0xbe; ; index++) {
    const field = decode(index.toString(16), decoder)
    if (!Array.isArray(field)) return fields
    fields.push(...field)
  }
}

describe('tables', () => {
  test('2.1: fields keep their order, and duplicates stay', () => {
    const fields = ['b', '1', 'a', '2', 'b', '1', 'b', '3']
    expect(decode(encode(fields))).toEqual(fields)
  })

  test('2.2: each decoder has its own dynamic table, which starts empty', () => {
    decode(entering('a', '1'))
    expect(dynamicTable(fresh())).toEqual([])
  })

  test('2.3.1, appendix A: the static table has the indexes 1 to 61', () => {
    expect(decode('81 88 90 a0 bd')).toEqual([
      ':authority',
      '',
      ':status',
      '200',
      'accept-encoding',
      'gzip, deflate',
      'cookie',
      '',
      'www-authenticate',
      '',
    ])
  })

  test('2.3.2, 2.3.3: the newest entry has index 62, and duplicate entries are allowed', () => {
    const decoder = fresh()
    decode(entering('a', '1') + entering('a', '1') + entering('b', '2'), decoder)
    expect(dynamicTable(decoder)).toEqual(['b', '2', 'a', '1', 'a', '1'])
  })

  test.each(['be', '7e00', '0f2f00', '1f2f00'])(
    '2.3.3: an index beyond both tables is an error: %s',
    (block) => {
      expect(decode(block)).toEqual(broken('index 62'))
    },
  )

  test('3.1: a block can refer to an entry that it has added', () => {
    expect(decode(`${entering('a', '1')}be`)).toEqual(['a', '1', 'a', '1'])
  })

  test('3.2: a decoder refuses all blocks after a broken one', () => {
    const decoder = fresh()
    decode('80', decoder)
    expect(decode('82', decoder)).toEqual(broken('index 0'))
  })

  test.each([
    [68, ['b', '2', 'a', '1']],
    [67, ['b', '2']],
  ])(
    '4.1, 4.4: an entry counts its strings and 32 bytes, and evicts the oldest: %i',
    (size, kept) => {
      const decoder = fresh(size)
      decode(entering('a', '1') + entering('b', '2'), decoder)
      expect(dynamicTable(decoder)).toEqual(kept)
    },
  )

  test('4.2: a size update after a field is an error', () => {
    expect(decode('82 20')).toEqual(broken('follows a field'))
  })

  test('4.2: after a lower setting, the next block must signal the smallest size', () => {
    const results = ['82', '3f45 82', '20 3f45 82'].map((block) => {
      const decoder = fresh()
      decoder.limitTable(0)
      decoder.limitTable(100)
      return decode(block, decoder)
    })
    expect(results).toEqual([broken('missing'), broken('missing'), [':method', 'GET']])
  })

  test.each([
    [[100], '3f45'],
    [[0, 50, 100], '203f45'],
    [[100, 0], '20'],
    [[0, 4096], '203fe11f'],
    [[4096], ''],
  ])('4.2: the encoder signals the smallest and the final size, once: %j', (sizes, updates) => {
    const encoder = new HpackEncoder()
    for (const size of sizes) encoder.limitTable(size)
    expect(encode([':method', 'GET'], encoder)).toBe(`${updates}82`)
    expect(encode([':method', 'GET'], encoder)).toBe('82')
  })

  test('4.3: a smaller size evicts the oldest entries', () => {
    const decoder = fresh()
    decode(entering('a', '1') + entering('b', '2'), decoder)
    expect(decode('3f03', decoder)).toEqual([])
    expect(dynamicTable(decoder)).toEqual(['b', '2'])
  })

  test('4.4: an entry larger than the table empties it, and is not an error', () => {
    const decoder = fresh(34)
    expect(decode(entering('a', '1') + entering('b', '22'), decoder)).toEqual(['a', '1', 'b', '22'])
    expect(dynamicTable(decoder)).toEqual([])
  })

  test('4.4: an entry can take its name from the entry that it evicts', () => {
    const decoder = fresh(34)
    decode(`${entering('a', '1')}7e${plain('2')}`, decoder)
    expect(dynamicTable(decoder)).toEqual(['a', '2'])
  })
})

describe('integers and strings', () => {
  test.each([
    [10, '2a'],
    [30, '3e'],
    [31, '3f00'],
    [158, '3f7f'],
    [159, '3f8001'],
    [1337, '3f9a0a'],
  ])('5.1, C.1: the integer %i is %s', (size, block) => {
    const encoder = new HpackEncoder()
    encoder.limitTable(size)
    expect(encode([], encoder)).toBe(block)
    expect(decode(block, fresh(size))).toEqual([])
    expect(decode(block, fresh(size - 1))).toEqual(broken('exceeds'))
  })

  test.each(['ff', 'ff80', '3f8080808000'])(
    '5.1, 7.4: a truncated or overlong integer is an error: %s',
    (block) => {
      expect(decode(block)).toEqual(broken('integer'))
    },
  )

  test.each(['00', '01', '0102 61', '0001 61', '0182 1f', '017fffffff7f'])(
    '5.2: a truncated string is an error: %s',
    (block) => {
      expect(decode(block)).toEqual(broken('truncated'))
    },
  )

  test.each([
    ['padding of 8 bits', '0181 ff'],
    ['padding of 11 bits', '0182 1fff'],
    ['padding with a zero', '0181 1e'],
    ['EOS', '0185 fffffffc 7f'],
  ])('5.2: a Huffman string with %s is an error', (_, block) => {
    expect(decode(block)).toEqual(broken('Huffman'))
  })

  test('5.2: strings may be empty, and may be longer than the scratch buffer', () => {
    expect(decode('0180 0100')).toEqual([':authority', '', ':authority', ''])
    const fields = ['a', '0'.repeat(20_000), 'b', '\xff'.repeat(20_000)]
    expect(decode(encode(fields))).toEqual(fields)
  })

  test('appendix B: every pair of bytes survives the Huffman code', () => {
    const out = Buffer.alloc(8)
    const lost = Array.from({ length: 65_536 }, (_, n) =>
      String.fromCharCode(n >> 8, n & 0xff),
    ).filter((text) => {
      const end = writeHuffman(text, out, 0)
      return end !== huffmanLength(text) || readHuffman(out, 0, end) !== text
    })
    expect(lost).toEqual([])
  })

  test.each([
    ['\0', 'ffc7'],
    ['\n', 'fffffff3'],
    ['\\', 'fffe1f'],
    ['\xff', 'fffffbbf'],
  ])('appendix B: the code of %j is %s', (text, code) => {
    const out = Buffer.alloc(4)
    expect(out.toString('hex', 0, writeHuffman(text, out, 0))).toBe(code)
  })
})

describe('representations', () => {
  test('6.1: index 0 is an error', () => {
    expect(decode('80')).toEqual(broken('index 0'))
  })

  test.each([
    [
      '6.2.1, C.2.1',
      entering('custom-key', 'custom-header'),
      ['custom-key', 'custom-header'],
      true,
    ],
    ['6.2.2, C.2.2', `04${plain('/sample/path')}`, [':path', '/sample/path'], false],
    ['6.2.3, C.2.3', `10${plain('password')}${plain('secret')}`, ['password', 'secret'], false],
    ['6.1, C.2.4', '82', [':method', 'GET'], false],
  ])('%s: only a literal with indexing enters the table', (_, block, field, enters) => {
    const decoder = fresh()
    expect(decode(block, decoder)).toEqual(field)
    expect(dynamicTable(decoder)).toEqual(enters ? field : [])
  })

  test('6.3: a size update beyond the setting is an error', () => {
    expect(decode('3fe11f')).toEqual([])
    expect(decode('3fe21f')).toEqual(broken('exceeds'))
  })
})

describe('security', () => {
  test.each(['authorization', 'proxy-authorization', 'cookie', 'set-cookie', 'x-api-key'])(
    '7.1.3: %s is never indexed',
    (name) => {
      const encoder = new HpackEncoder()
      const block = encode([name, 'secret'], encoder)
      expect(block[0]).toBe('1')
      expect(encode([name, 'secret'], encoder)).toBe(block)
    },
  )

  test('6.2.3, 7.1.3: a never-indexed field can be encoded as such again', () => {
    const decoder = fresh()
    const encoder = new HpackEncoder()
    encode(['a', '1'], encoder)
    const block = `10${plain('a')}${plain('1')}`
    decode(block, decoder)
    expect(encode(['a', '1'], encoder, decoder.neverIndexed!)).toBe(block)
    decode('82', decoder)
    expect(decoder.neverIndexed).toBeNull()
  })

  test('7.3: the encoder ignores an offer of a larger table', () => {
    const encoder = new HpackEncoder()
    encoder.limitTable(2 ** 32 - 1)
    expect(encode([], encoder)).toBe('')
  })

  test('7.3: a list beyond its bound is refused, and the table stays in sync', () => {
    const decoder = new HpackDecoder(3 * 34)
    expect(decode(`${entering('a', '1')}bebe`, decoder)).toHaveLength(6)
    expect(decode(`bebebebe${entering('b', '2')}`, decoder)).toEqual({ type: 'too-large' })
    expect(dynamicTable(decoder)).toEqual(['b', '2', 'a', '1'])
  })
})

describe('appendix C', () => {
  const authority = [':authority', 'www.example.com']
  const first = [':method', 'GET', ':scheme', 'http', ':path', '/', ...authority]
  const requests = [
    first,
    [...first, 'cache-control', 'no-cache'],
    [
      ':method',
      'GET',
      ':scheme',
      'https',
      ':path',
      '/index.html',
      ...authority,
      'custom-key',
      'custom-value',
    ],
  ]
  const requestsPlain = [
    `828684 41${plain('www.example.com')}`,
    `828684be 58${plain('no-cache')}`,
    `828785bf ${entering('custom-key', 'custom-value')}`,
  ]
  const requestsHuffman = [
    '828684418cf1e3c2e5f23a6ba0ab90f4ff',
    '828684be5886a8eb10649cbf',
    '828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf',
  ]

  test.each([
    ['C.3', requestsPlain],
    ['C.4', requestsHuffman],
  ])('%s: three requests decode as in the RFC', (_, blocks) => {
    const decoder = fresh()
    expect(blocks.map((block) => decode(block, decoder))).toEqual(requests)
    expect(dynamicTable(decoder)).toEqual([
      'custom-key',
      'custom-value',
      'cache-control',
      'no-cache',
      ...authority,
    ])
  })

  test('C.4: three requests encode as in the RFC', () => {
    const encoder = new HpackEncoder()
    expect(requests.map((fields) => encode(fields, encoder))).toEqual(requestsHuffman)
  })

  const date = (second: number) => `Mon, 21 Oct 2013 20:13:${second} GMT`
  const location = 'https://www.example.com'
  const cookie = 'foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1'
  const response = (status: string, second: number) => [
    ':status',
    status,
    'cache-control',
    'private',
    'date',
    date(second),
    'location',
    location,
  ]
  const responsesPlain = [
    `48${plain('302')} 58${plain('private')} 61${plain(date(21))} 6e${plain(location)}`,
    `48${plain('307')} c1c0bf`,
    `88c1 61${plain(date(22))} c0 5a${plain('gzip')} 77${plain(cookie)}`,
  ]
  const responsesHuffman = [
    '4882 6402 5885 aec3 771a 4b61 96d0 7abe 9410 54d4 44a8 2005 9504 0b81 66e0 82a6 2d1b ff6e 919d 29ad 1718 63c7 8f0b 97c8 e9ae 82ae 43d3',
    '4883 640e ffc1 c0bf',
    '88c1 6196 d07a be94 1054 d444 a820 0595 040b 8166 e084 a62d 1bff c05a 839b d9ab 77ad 94e7 821d d7f2 e6c7 b335 dfdf cd5b 3960 d5af 2708 7f36 72c1 ab27 0fb5 291f 9587 3160 65c0 03ed 4ee5 b106 3d50 07',
  ]

  test.each([
    ['C.5', responsesPlain],
    ['C.6', responsesHuffman],
  ])('%s: three responses decode as in the RFC, with evictions', (_, blocks) => {
    const decoder = fresh(256)
    expect(blocks.map((block) => decode(block, decoder))).toEqual([
      response('302', 21),
      response('307', 21),
      [...response('200', 22), 'content-encoding', 'gzip', 'set-cookie', cookie],
    ])
    expect(dynamicTable(decoder)).toEqual([
      'set-cookie',
      cookie,
      'content-encoding',
      'gzip',
      'date',
      date(22),
    ])
  })
})
