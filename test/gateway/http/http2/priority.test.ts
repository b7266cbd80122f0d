// Goal: responses share a connection as RFC 9218 specifies. Method: streams whose data waits for the connection's window.
import { expect, test } from 'vitest'
import { FRAME } from '#gateway/http/http2/frames.ts'
import { readPriority } from '#gateway/http/http2/priority.ts'
import { literals } from '../../support/frames.ts'
import { frame, headers, Peer, WHOLE, windowUpdate, words } from './peer.ts'

test.each([
  ['', 3, false],
  ['u=0', 0, false],
  ['u=7, i', 7, true],
  ['i=?1,u=5;x=1', 5, true],
  ['i, i=?0', 3, false],
  ['u=8, i=1', 3, false],
  ['u=-1', 3, false],
  ['u=1.5', 3, false],
  ['u=1, u=2, ui=4, in', 2, false],
])('4: "%s" has urgency %i, and incremental is %s', (value, urgency, isIncremental) => {
  expect(readPriority(value)).toEqual({ urgency, isIncremental })
})

function update(id: number, value: string): Buffer {
  return frame(FRAME.PRIORITY_UPDATE, 0, 0, Buffer.concat([words(id), Buffer.from(value)]))
}

/** Streams 3, 5, … get two frames each, the last stream first. Returns the streams of the frames as they leave. */
function order(
  values: readonly (string | null)[],
  early: readonly Buffer[] = [],
  late: readonly Buffer[] = [],
): string {
  const peer = new Peer().send(headers(1, WHOLE), ...early).respond(1, 65_535)
  const ids = values.map((value, i) => {
    peer.send(headers(2 * i + 3, WHOLE, literals(value === null ? [] : [['priority', value]])))
    return 2 * i + 3
  })
  for (const id of ids.toReversed()) peer.respond(id, 2 * 16_384)
  peer.frames.length = 0
  const frames = peer.send(...late, windowUpdate(0, 2 ** 20)).ofType(FRAME.DATA)
  return frames.map(({ stream }) => stream).join(' ')
}

test.each([
  ['more urgent responses go first', ['u=5', 'u=1', null], '5 5 7 7 3 3'],
  [
    'responses that are not incremental go in the order of their requests',
    ['u=3', 'u=3', 'u=3'],
    '3 3 5 5 7 7',
  ],
  ['incremental responses take turns', ['i', 'i', 'i'], '7 5 3 7 5 3'],
  ['responses without a signal take turns', [null, null], '5 3 5 3'],
  ['neither sort starves the other', ['u=3', 'i'], '5 3 5 3'],
])('10: %s', (_rule, values, expected) => {
  expect(order(values)).toBe(expected)
})

test('7: PRIORITY_UPDATE overrides the field, whether it comes before or after the request', () => {
  expect(order(['u=7', 'u=1'], [update(3, 'u=0')])).toBe('3 3 5 5')
  expect(order(['u=7', 'u=1'], [], [update(3, 'u=0')])).toBe('3 3 5 5')
})
