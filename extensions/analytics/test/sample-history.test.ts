// Goal: the demo has a day of history, which is labeled, added once, and affects no quota or decision. Method: `raftway dev`.
// @module-tag processes
import { expect, onTestFinished, test } from 'vitest'
import { encodeRecords } from '#shared/records/codec.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { Command, LAUNCHER, ROOT } from '#test/processes/command.ts'
import { call } from '#test/processes/processes.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'

const SAMPLES = 'v1/analytics?from=-2d&filter=gateway:sample history'
const HOUR_MS = 3_600_000

/** The members that this test reads from the responses of several calls. */
type Body = {
  readonly rows: readonly { readonly requests: number }[]
  readonly sampleUntil: string
  readonly requests: number
  readonly quotas: readonly { readonly usage: readonly { readonly used: number }[] }[]
}

async function startDev(folder: string, ...flags: readonly string[]) {
  const args = ['dev', ...flags, '--ports', 'auto', '--data-dir', folder]
  const dev = new Command(process.execPath, [LAUNCHER, ...args], ROOT)
  const stop = () => (dev.process.kill('SIGINT'), dev.ended)
  onTestFinished(async () => void (await stop()))
  await dev.says(/in the README\.\n/)
  const [, url = ''] = /(http:\S+)\/console\//.exec(dev.out) ?? []
  const get = async (path: string) => (await call(`${url}/${path}`)).body as Body
  // The store opens after the node is ready.
  await expect.poll(() => get(SAMPLES), { interval: 250 }).toHaveProperty('rows')
  return { url, get, stop }
}

test('the demo adds a labeled day of history once, even if it is interrupted', async () => {
  const folder = temporaryFolder()
  const plain = await startDev(folder, '--nodes', '1')
  expect(await plain.get(SAMPLES)).toEqual(expect.objectContaining({ rows: [] }))
  expect(await plain.get(SAMPLES)).not.toHaveProperty('sampleUntil')
  const forged = await fetch(`${plain.url}/v1/gateways/sample history/records`, {
    method: 'POST',
    headers: { 'content-type': 'application/octet-stream', 'raftway-batch': 'one' },
    body: Buffer.from(encodeRecords([accessRecord({ time: Date.now() })])),
  })
  expect(forged.status).toBe(400)
  await plain.stop()

  const first = await startDev(folder, '--demo')
  const { sampleUntil } = await first.get(SAMPLES)
  const hour = (ago: number): string => {
    const [from, to] = [ago, ago - 1].map((hours) =>
      new Date(Date.parse(sampleUntil) - hours * HOUR_MS).toISOString(),
    )
    return `v1/analytics?from=${from}&to=${to}&filter=gateway:sample history`
  }
  await expect.poll(async () => (await first.get(hour(1))).rows).toHaveLength(1)
  const newest = (await first.get(hour(1))).rows
  await first.stop()

  const { url, get } = await startDev(folder, '--demo')
  await expect
    .poll(async () => (await get(hour(24))).rows, { timeout: 200_000, interval: 500 })
    .toHaveLength(1)
  expect(await get(hour(1))).toMatchObject({ sampleUntil, rows: newest })
  expect((await get(`${SAMPLES}&every=3600`)).rows.length).toBeGreaterThanOrEqual(24)
  expect((await get(`${SAMPLES}&filter=status:200&by=target`)).rows).toMatchObject([
    { target: 'sample target' },
  ])
  expect(await get('v1/analytics?from=-1s')).not.toHaveProperty('sampleUntil')
  const stats = new Command(
    process.execPath,
    [LAUNCHER, 'traffic', 'stats', '--control', url],
    ROOT,
  )
  await stats.says(/generated sample history/)

  const { quotas } = await get('v1/consumers/acme-web/usage')
  const { requests } = await get('v1/analytics/unused')
  const live = 'v1/analytics?from=-2d&filter=!gateway:sample history'
  await expect.poll(async () => (await get(live)).rows[0]?.requests).toBeGreaterThan(requests)
  expect(quotas[0]?.usage[0]?.used).toBeLessThan((newest[0]?.requests ?? 0) / 10)
})
