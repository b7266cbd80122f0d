// Goal: a write warns about names of models that mislead clients.
import { expect, test } from 'vitest'
import { TLS_TARGETS, start } from '#test/nodes/group-writes.ts'

test('a write warns about a name of a model for which clients drop options', async () => {
  const { write } = await start()
  const models = {
    large: [{ model: 'gpt-5' }],
    'gpt-5-small': [{ model: 'gpt-5-mini' }],
    own: [{ model: 'smollm2' }],
  }
  const spec = { routes: [{ path: '/', plugins: { model: { models } } }], upstream: TLS_TARGETS }
  expect((await write({ kind: 'Api', name: 'llm', spec })).body).toMatchObject({
    warnings: [
      expect.stringMatching(
        /^Api\/llm: spec.routes.0.plugins.model.models.large: .*"gpt-5-large"$/,
      ),
    ],
  })
})
