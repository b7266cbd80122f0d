// Goal: `raftway revert` undoes one revision, and explains why if it cannot.
// @module-tag slow
import { afterEach, beforeEach, expect, test } from 'vitest'
import { CommandBench } from './command-bench.ts'

let bench: CommandBench
beforeEach(async () => {
  bench = await CommandBench.open()
  await apply('shop', '/orders')
  await apply('shop', '/order')
  await apply('blog', '/blog')
})
afterEach(() => bench.close())

async function apply(name: string, path: string): Promise<void> {
  const spec = { routes: [{ path }], upstream: 'http://127.0.0.1:1' }
  const stdin = JSON.stringify({ kind: 'Api', name, spec })
  expect((await bench.run('apply -f -', { stdin })).exit).toBe(0)
}

const config = async (): Promise<string> => (await bench.run('get all')).out

test('undoes one revision and keeps later ones, after a dry run that changes nothing', async () => {
  const dry = await bench.run('revert 2 --dry-run')
  expect(dry).toMatchObject({
    exit: 0,
    out: 'Api/shop restored\n',
    said: `${bench.announcement}\ndry run: nothing was changed`,
  })
  expect(await config()).not.toContain('/orders')
  const { exit, out, said } = await bench.run('revert 2 --wait -m typo')
  expect({ exit, out }).toEqual({ exit: 0, out: dry.out })
  expect(said).toContain('reverted revision 2, in revision 4')
  expect(said).toContain('no gateway is connected')
  expect(await config()).toMatch(/\/blog[^]*\/orders/)
  const json = JSON.parse((await bench.run('revert 3 -o json')).out)
  expect(json).toMatchObject({ revision: 5, results: [{ op: 'delete', name: 'blog' }], kept: [] })
  expect((await bench.run('history')).out).toMatch(/revert revision 3\n.*typo\n/)
})

test('a conflict names the later revision, and ends when that one is reverted', async () => {
  await apply('shop', '/other')
  const { exit, said } = await bench.run('revert 2')
  expect(exit).toBe(4)
  expect(said).toContain(
    'Revision 2 cannot be reverted: Api "shop" was changed again in revision 4. Revert that revision first',
  )
  expect((await bench.run('revert 4')).exit).toBe(0)
  expect((await bench.run('revert 2')).exit).toBe(0)
  expect(await config()).toContain('/orders')
})

test('a deleted definition is a conflict, and an unknown revision is not found', async () => {
  await bench.run('delete api blog')
  const { exit, said } = await bench.run('revert 3')
  expect(exit).toBe(4)
  expect(said).toContain('Api "blog" was deleted since. `raftway history Api blog` shows')
  expect((await bench.run('history Api blog')).out).toContain('delete Api/blog')
  expect((await bench.run('revert 99')).exit).toBe(5)
})

test('reports that a revoked key stays revoked', async () => {
  await bench.run('consumer create alice')
  await bench.run('key create alice --name phone')
  await bench.run('key revoke alice phone')
  expect(await bench.run('revert 6')).toMatchObject({
    exit: 0,
    out: '',
    said: `${bench.announcement}\nchanges of access are not reverted: Consumer/alice\nnothing to undo in revision 6`,
  })
})
