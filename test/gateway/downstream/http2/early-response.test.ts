// Goal: a client reads an early response before its upload is reset. curl 7.88 drops a response that comes with the reset.
import { expect, onTestFinished, test } from 'vitest'
import { api, targets } from '../../support/definitions.ts'
import {
  END_HEADERS,
  END_STREAM,
  FRAME,
  frame,
  FrameClient,
  literals,
} from '../../support/frames.ts'
import { startOneWorker } from '../../support/one-worker.ts'
import { startTarget } from '../../support/target.ts'
import { CLIENT_LINGER_MS } from '#gateway/downstream/lingering-close.ts'

/** DATA frames of 16 KiB each. */
function data(count: number): Buffer {
  const one = frame(FRAME.DATA, 0, 1, Buffer.alloc(16_384))
  return Buffer.concat(Array.from({ length: count }, () => one))
}

test('bytes that were in flight before the response do not reset the stream', async () => {
  const target = await startTarget((request) => request.resume())
  onTestFinished(() => target.close())
  const routes = [{ path: '/', bodyBytesMax: 100_000 }]
  const worker = await startOneWorker(api('a', '/', targets(target.url), { routes }))
  onTestFinished(() => worker.stop())
  const client = await FrameClient.open(worker.port)
  onTestFinished(() => void client.socket.destroy())
  const head = { ':method': 'POST', ':scheme': 'http', ':authority': 'a.test', ':path': '/' }
  await client.send(frame(FRAME.HEADERS, END_HEADERS, 1, literals(Object.entries(head))))
  await client.send(data(4))
  // The window of the stream has grown to megabytes now.
  const isOpened = () => client.ofType(FRAME.WINDOW_UPDATE).some(({ stream }) => stream === 1)
  await expect.poll(isOpened).toBe(true)

  const sentAtMs = performance.now()
  const end = [frame(FRAME.DATA, END_STREAM, 1), frame(FRAME.PING, 0, 0, Buffer.alloc(8))]
  await client.send(Buffer.concat([data(40), ...end]))
  const isRead = () => client.ofType(FRAME.PING).some(({ flags }) => flags === 1)
  await expect.poll(isRead).toBe(true)
  await expect.poll(() => client.ofType(FRAME.DATA).length).toBeGreaterThan(0)
  expect(client.ofType(FRAME.DATA)[0]?.payload.toString()).toContain('BODY_TOO_LARGE')
  // On a machine that stalls, the time for lingering may end. Then a reset is right.
  const mayReset = performance.now() - sentAtMs > CLIENT_LINGER_MS / 2
  expect(mayReset ? [] : client.ofType(FRAME.RST_STREAM)).toEqual([])
})
