import { expect, onTestFinished, test } from 'vitest'
import { apiSpec } from '#test/conformance/api-client.ts'
import { tryPut } from '#test/kit/put.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { addToken } from '#test/nodes/tokens.ts'

test('an editor can keep or remove `adopt`, but only an admin can add or change it', async () => {
  const cluster = await startCluster(1, { auth: 'on' })
  onTestFinished(() => cluster.close())
  const editor = await addToken(cluster, 'editor', { role: 'editor' })
  async function put(token: string, plan: string | null): Promise<number> {
    const adopt = { url: 'http://old.test/', until: '2099-01-01T00:00:00Z', plans: [plan] }
    const spec = { ...apiSpec('shop'), plugins: { 'key-auth': plan === null ? {} : { adopt } } }
    return (await tryPut(cluster.url(0), 'apis/shop', spec, { token })).status
  }
  expect(await put(editor, 'free')).toBe(403)
  expect(await put(cluster.adminToken, 'free')).toBe(201)
  expect([await put(editor, 'gold'), await put(editor, 'free'), await put(editor, null)]).toEqual([
    403, 200, 200,
  ])
})
