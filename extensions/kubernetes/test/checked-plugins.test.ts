// Goal: a document in a RoutePlugins neither stops the controller, nor delays the changes of others.
// @module-tag slow
import '#test/kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { CheckedPlugins } from '../controller/checked-plugins.ts'
import type { Objects, RoutePlugins } from '../objects.ts'
import { Output } from '../translate/output.ts'
import { resolvePlugins } from '../translate/plugins.ts'

function plugins(namespace: string, given: object): readonly [string, RoutePlugins] {
  return [`${namespace}/p`, { metadata: { namespace, name: 'p' }, spec: { plugins: given } }]
}

test('the previous version stays in use until a document is refused', async () => {
  let checked = Promise.withResolvers<void>()
  const checks = new CheckedPlugins({
    onChecked: () => checked.resolve(),
    onError: (reason) => checked.reject(new Error(reason)),
    signal: new AbortController().signal,
  })
  const resolve = async (...given: readonly (readonly [string, RoutePlugins])[]) => {
    const objects = { RoutePlugins: await checks.select(new Map(given)) } as unknown as Objects
    return ['a', 'b'].map((namespace) => resolvePlugins(objects, new Output(), namespace, 'p'))
  }
  const fine = { 'test-document': { text: '{"is":"fine"}' } }
  expect((await resolve(plugins('a', fine)))[0]).toEqual(fine)
  checked = Promise.withResolvers()
  const plain = { 'test-reply': { status: 204 } }
  const next = [plugins('a', { 'test-document': { text: '{"is":"loop"}' } }), plugins('b', plain)]
  expect(await resolve(...next)).toEqual([fine, plain])
  await checked.promise
  expect(await resolve(...next)).toMatchObject([
    { message: expect.stringContaining('DOCUMENTS_STEP_MS_MAX') },
    plain,
  ])
})
