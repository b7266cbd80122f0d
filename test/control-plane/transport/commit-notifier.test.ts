import { beforeEach, expect, test } from 'vitest'
import type { Message } from '#control-plane/raft/messages.ts'
import {
  COMMIT_NOTICE_HELD_MS,
  COMMIT_NOTICE_HURRY_MS,
  CommitNotifier,
} from '#control-plane/transport/commit-notifier.ts'
import { makeEntry } from '#control-plane/raft/entry.ts'
import { ManualClock } from '../manual-clock.ts'

let clock: ManualClock
let sent: Message[]
let news: CommitNotifier

beforeEach(() => {
  clock = new ManualClock()
  sent = []
  news = new CommitNotifier(clock, (message) => sent.push(message))
})

function append(to: number, commit: number, entries = 0): Message {
  const list = Array.from({ length: entries }, (_, at) =>
    makeEntry({ term: 1, index: commit + at + 1 }, 'normal', new Uint8Array(1)),
  )
  const prev = { term: 1, index: commit }
  return { type: 'app', to, from: 1, term: 1, prev, entries: list, commit }
}

test('a commit index is sent with the next entries, if they come soon', () => {
  expect(news.holds(append(2, 5))).toBe(true)
  expect(news.holds(append(2, 6))).toBe(true)
  expect(news.holds(append(2, 6, 1))).toBe(false)
  clock.pass(1_000)
  expect(sent).toEqual([])
})

test('without entries it is sent a moment later, only the newest one for each member', () => {
  for (const message of [append(2, 5), append(3, 5), append(2, 6)]) news.holds(message)
  clock.pass(COMMIT_NOTICE_HELD_MS)
  expect(sent.toSorted((a, b) => a.to - b.to)).toEqual([append(2, 6), append(3, 5)])
})

test('later messages to the member do not overtake it, unless they contain the same commit index', () => {
  news.holds(append(2, 5))
  const beat: Message = { type: 'heartbeat', to: 2, from: 1, term: 1, commit: 4, context: '' }
  expect(news.holds(beat)).toBe(false)
  expect(sent).toEqual([append(2, 5)])
})

test('while a client waits at a member it is sent immediately, together with held ones', () => {
  news.holds(append(2, 5))
  news.expediteCommits()
  expect(sent).toEqual([append(2, 5)])
  expect(news.holds(append(2, 6))).toBe(false)
  clock.pass(COMMIT_NOTICE_HURRY_MS + 1)
  expect(news.holds(append(2, 7))).toBe(true)
})
