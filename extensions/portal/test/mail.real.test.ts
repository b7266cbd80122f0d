// Goal: the leader sends mail through a real SMTP server, and its password only over verified TLS. Method: Mailpit, which requires both.
import { readFileSync } from 'node:fs'
import { expect, test, type TestContext } from 'vitest'
import { call } from '#test/conformance/api-client.ts'
import { clusterForTest } from '#test/nodes/support.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { refusal, TestPortal } from './leader.ts'

const smtp = sharedServer('smtp')

async function open(context: TestContext) {
  const { url = '', user, password, trust = '', apiUrl } = smtp.of(context)
  const cluster = clusterForTest(context)
  await cluster.found(1, { sealKeys: SEAL_KEYS })
  const spec = { value: password, hosts: [new URL(url).host] }
  await call(cluster.url(0), 'PUT /v1/secrets/smtp', { json: { spec } })
  const mail = {
    url,
    user,
    password: { secret: 'smtp' },
    ca: readFileSync(trust, 'utf8'),
    from: 'Example <api@example.com>',
  }
  return {
    apiUrl,
    portalWith: (more: object = {}) =>
      TestPortal.open(cluster.url(0), { mail: { ...mail, ...more } }),
  }
}

test(
  'a code arrives, and failures of the server are told apart',
  { tags: 'smoke' },
  async (context) => {
    const { apiUrl, portalWith } = await open(context)
    const portal = await portalWith()
    expect(await portal.requestCode("o'neil@example.com")).toMatchObject({ type: 'sent' })
    expect(await (await fetch(`${apiUrl}/message/latest`)).json()).toMatchObject({
      From: { Name: 'Example', Address: 'api@example.com' },
      To: [{ Address: "o'neil@example.com" }],
      Text: expect.stringMatching(
        /is (\d{8})\.[^]*https:\/\/developers\.example\.com\/portal\/confirm#[\w-]+\.\1/,
      ),
    })
    for (const [ErrorCode, status] of [
      [550, 422],
      [451, 503],
    ] as const) {
      await fetch(`${apiUrl}/chaos`, {
        method: 'PUT',
        body: JSON.stringify({ Recipient: { ErrorCode, Probability: 100 } }),
      })
      expect(await portal.requestCode('ann@example.com')).toEqual(refusal(status))
    }
    await fetch(`${apiUrl}/chaos`, { method: 'PUT', body: '{}' })

    expect(await (await portalWith({ ca: undefined })).requestCode('ann@example.com')).toEqual(
      refusal(503),
    )
    await expect(portalWith({ url: 'smtp://other.example.com' })).rejects.toThrow(
      /other\.example\.com:587/,
    )
  },
)
