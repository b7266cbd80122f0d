import { expect, test } from 'vitest'
import { WebSocketCloser } from '#gateway/request/forward/websocket-closer.ts'

const GOING_AWAY = '880203e9'
/** Frames with each form of length, in hex. */
const FRAMES = [
  '8100',
  `0203${'88'.repeat(3)}`,
  `807e007e${'88'.repeat(126)}`,
  `827f${'00'.repeat(7)}028802`,
]

/** Returns what the client receives if the closer is told to close after `at` bytes. */
function received(frames: readonly string[], at: number, pieceBytes: number): string {
  let hex = ''
  const write = (bytes: Buffer): boolean => (hex += bytes.toString('hex')) !== ''
  const closer = new WebSocketCloser({ writable: true, write })
  const send = (bytes: Buffer): void => {
    for (let from = 0; from < bytes.length; from += pieceBytes)
      closer.write(bytes.subarray(from, from + pieceBytes))
  }
  const all = Buffer.from(frames.join(''), 'hex')
  send(all.subarray(0, at))
  closer.close()
  send(all.subarray(at))
  closer.close()
  return hex
}

test.for([1, 3, 1_000])(
  'the Close frame follows the current frame, in pieces of %i bytes',
  (pieceBytes) => {
    const starts = [0, 1, 2, 3, 4].map((count) => FRAMES.slice(0, count).join(''))
    for (let at = 0; at <= FRAMES.join('').length / 2; at++) {
      const whole = starts.find(({ length }) => length >= 2 * at)
      expect(received(FRAMES, at, pieceBytes)).toBe(`${whole}${GOING_AWAY}`)
    }
  },
)

test('a client gets no second Close frame after that of the target', () => {
  expect(received(['880203e8'], 1, 1)).toBe('880203e8')
})
