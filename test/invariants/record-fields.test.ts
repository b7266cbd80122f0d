import { expect, test } from 'vitest'
import { testGateway } from 'raftway/testing'
import { readPage } from '../pages.ts'

test('a record has the fields of all plugins, and the reference lists exactly its fields', async () => {
  await using gateway = await testGateway({ plugins: {} })
  await gateway.get()
  const [record = {}] = gateway.records()
  expect(record).toMatchObject({
    cache: null,
    notStored: null,
    graphqlOperation: null,
    graphqlCost: 0,
    graphqlErrors: 0,
    operation: null,
    model: null,
    providerModel: null,
    team: null,
    inputTokens: 0,
    outputTokens: 0,
    firstTokenMs: null,
    cost: 0,
    missingPrice: null,
  })
  const [, table = ''] = readPage('docs/reference/access-records.md').split(
    '| field | description |',
  )
  const listed = [...(table.split('\n\n')[0] ?? '').matchAll(/^\| `(\w+)`/gm)].map(
    ([, name]) => name,
  )
  // The field `stream` is not for requests.
  expect(listed).toEqual(Object.keys(record).filter((name) => name !== 'stream'))
})
