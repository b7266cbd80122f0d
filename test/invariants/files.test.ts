// @module-tag slow
/**
 * Goal: `files` serves only what the other plugins have allowed, and only from its root. Method: with every other plugin, requests for a
 * small and a large file, with and without credentials. The other tests of this folder cover the requests that fall through.
 */
import { expect, test } from 'vitest'
import { FILES, startPairs } from './pairs.ts'

test('with every other plugin, a file reaches only allowed callers, and no other file is reachable', async () => {
  const pairs = await startPairs({ only: 'files' })
  await pairs.forEach(async (pair) => {
    // `model` serves only the paths of its providers.
    const isServed = pair.isForwarded && !pair.plugins.includes('model')
    for (const name of ['small.json', 'large.json'] as const) {
      const { body } = await pairs.send(pair, { path: `/${name}` })
      expect(body.trim() === FILES[name], `GET /${name}`).toBe(isServed)
      const anonymous = await pairs.send(pair, { path: `/${name}`, caller: null })
      expect(anonymous.body.trim() === FILES[name], `GET /${name}`).toBe(
        isServed && !pair.hasCaller,
      )
    }
    expect(pairs.received(pair)).toEqual([])
    for (const path of ['/.hidden.json', '/../outside.json', '/%2e%2e%2foutside.json'])
      expect((await pairs.send(pair, { path })).body).not.toContain('"file"')
  })
})
