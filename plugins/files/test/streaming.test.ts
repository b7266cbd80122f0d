// @module-tag processes
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync, readlinkSync } from 'node:fs'
import { rename, symlink, truncate, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { testGateway } from 'raftway/testing'
import { connectHttp2 } from '#test/gateway/support/http2-client.ts'
import { openRaw } from '#test/gateway/support/raw-client.ts'
import { startSite, writeSite, type Site } from './site.ts'

const LARGE = randomBytes(1_000_000)
/** Far more than sockets buffer. The file is sparse. */
const HUGE_BYTES = 2 ** 33

function openFiles({ dir }: Pick<Site, 'dir'>): number {
  return readdirSync('/proc/self/fd').filter((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`).startsWith(dir)
    } catch {
      return false
    }
  }).length
}

/** Starts a download that HTTP/2's flow control stops after the first window. */
async function openHttp2({ worker }: Pick<Site, 'worker'>, headers = {}): Promise<Readable> {
  const session = await connectHttp2(worker.url)
  onTestFinished(() => session.destroy())
  const stream = session.request({ ':path': '/a.txt', ...headers })
  await once(stream, 'response')
  return stream
}

test('a download follows its client, and an aborted one closes its file and is recorded once', async () => {
  const site = await startSite({ 'a.txt': LARGE }, { plugins: { compress: {} } })
  await truncate(join(site.dir, 'www/a.txt'), HUGE_BYTES)
  const gzip = { 'accept-encoding': 'gzip' }
  const downloads = [
    await site.open('/a.txt'),
    await site.open('/a.txt', gzip),
    await openHttp2(site),
    await openHttp2(site, gzip),
  ]
  const end = await site.get('/a.txt', { range: `bytes=${HUGE_BYTES - 2}-` })
  expect(end.bytes).toEqual(Buffer.alloc(2))
  await expect.poll(() => openFiles(site)).toBe(4)
  for (const download of downloads) download.destroy()
  await expect.poll(() => openFiles(site)).toBe(0)
  const records = site.worker.records()
  expect(records).toHaveLength(5)
  for (const { responseBytes } of records) expect(responseBytes).toBeLessThan(HUGE_BYTES / 8)
})

test('requests without a response body, and clients that leave at once, leave no file open', async () => {
  const site = await startSite({ 'a.txt': LARGE })
  for (let count = 0; count < 10; count++) {
    const socket = await openRaw(site.worker.port)
    socket.write('GET /a.txt HTTP/1.1\r\nHost: a\r\n\r\n', () => socket.resetAndDestroy())
  }
  await site.get('/a.txt', {}, 'HEAD')
  for (const headers of [
    { 'if-none-match': '*' },
    { 'if-match': '"x"' },
    { range: 'bytes=-0' },
    {},
  ])
    await site.get('/a.txt', headers)
  await expect.poll(() => openFiles(site)).toBe(0)
})

test('a download completes with the old content if its file is replaced by a rename', async () => {
  const site = await startSite({ 'a.txt': LARGE, next: 'new' })
  const download = await openHttp2(site)
  await rename(join(site.dir, 'www/next'), join(site.dir, 'www/a.txt'))
  expect((await buffer(download)).equals(LARGE)).toBe(true)
})

test.each([
  ['truncated', (file: string) => truncate(file, 500_000)],
  ['overwritten', (file: string) => writeFile(file, Buffer.alloc(LARGE.length), { flag: 'r+' })],
])('a download is aborted if its file is %s', async (_, change) => {
  const site = await startSite({ 'a.txt': LARGE })
  const file = join(site.dir, 'www/a.txt')
  await utimes(file, 1, 1)
  const download = await openHttp2(site)
  await change(file)
  await expect(buffer(download)).rejects.toThrow(/Stream closed/)
  expect(site.worker.records()).toMatchObject([{ code: 'FILES_UNAVAILABLE' }])
  await expect.poll(() => openFiles(site)).toBe(0)
})

test('a download is cut off when its route is removed', async () => {
  const site = await startSite({ 'a.txt': LARGE })
  const download = await openHttp2(site)
  download.on('error', () => {})
  site.worker.delete('Api', 'site')
  await expect.poll(() => site.worker.records()).toMatchObject([{ code: 'ROUTE_REMOVED' }])
  await expect.poll(() => openFiles(site)).toBe(0)
})

test('a client that stops reading is disconnected, and its file is closed', async () => {
  const dir = await writeSite({ 'a.txt': '' })
  await truncate(join(dir, 'www/a.txt'), HUGE_BYTES)
  const worker = await testGateway({
    definitions: [
      {
        kind: 'Api',
        name: 'site',
        spec: { routes: [{ path: '/' }], plugins: { files: { root: 'site' } } },
      },
    ],
    options: { pluginOptions: { files: { site: join(dir, 'www') } }, clients: { idleMs: 200 } },
    clock: Date.now,
  })
  const socket = await openRaw(worker.port)
  onTestFinished(() => (socket.destroy(), worker.stop({ drainMs: 0 })))
  socket
    .on('error', () => {})
    .pause()
    .write('GET /a.txt HTTP/1.1\r\nHost: a\r\n\r\n')
  const stream = await openHttp2({ worker })
  stream.on('error', () => {})
  await expect.poll(() => worker.records()).toHaveLength(2)
  await expect.poll(() => openFiles({ dir })).toBe(0)
})

test('a folder that is swapped with a link during lookups never leads outside the root', async () => {
  const site = await startSite({
    'real/a': Buffer.alloc(70_000, 'i'),
    '../out/a': Buffer.alloc(70_000, 'o'),
  })
  const at = (name: string): string => join(site.dir, 'www', name)
  await symlink('../out', at('link'))
  const swapped = new AbortController()
  const swap = async (): Promise<void> => {
    for (let count = 0; count < 400; count++) {
      const name = count % 2 === 0 ? 'real' : 'link'
      await rename(at(name), at('dir'))
      await rename(at('dir'), at(name))
    }
    swapped.abort()
  }
  const read = async (): Promise<void> => {
    do {
      site.expire()
      expect((await site.get('/dir/a')).text).not.toContain('ooo')
    } while (!swapped.signal.aborted)
  }
  await Promise.all([swap(), read(), read(), read()])
  await expect.poll(() => openFiles(site)).toBe(0)
})
