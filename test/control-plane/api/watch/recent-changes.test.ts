// @module-tag slow
import { expect, test } from 'vitest'
import { encodeChange, RecentChanges } from '#control-plane/api/watch/recent-changes.ts'
import { readChange, StoredDefinition, UnreadInput } from '#control-plane/base/stored-definition.ts'
import { encodeLine } from '#shared/protocols/watch-protocol.ts'
import { Random } from '#shared/base/random.ts'
import type { AppliedChange } from '#control-plane/ports.ts'

function changeAt(revision: number): AppliedChange {
  const hash = revision.toString(16).padStart(64, '0')
  return {
    revision,
    hash,
    replaced: [],
    atMs: 0,
    changes: [{ op: 'delete', kind: 'Api', name: `a${'x'.repeat(revision % 17)}` }],
  }
}

test('the cache keeps the newest changes without gaps, within its bound', () => {
  const random = new Random(7)
  for (let round = 0; round < 50; round++) {
    const bytesMax = 1 + random.below(3_000)
    const start = random.below(100)
    const recent = new RecentChanges({ revision: start, hash: changeAt(start).hash }, bytesMax)
    const all: AppliedChange[] = []
    for (let i = 0; i < 120; i++) {
      const change = changeAt(start + 1 + i)
      all.push(change)
      recent.push(encodeChange(change))
      const floor = recent.floor.revision
      const kept = recent.since(floor) ?? []
      const bytes = kept.reduce((sum, { line }) => sum + line.length, 0)
      expect(kept.map(({ revision }) => revision)).toEqual(
        all.map(({ revision }) => revision).filter((revision) => revision > floor),
      )
      expect(bytes <= bytesMax || kept.length === 1).toBe(true)
      expect(recent.newest).toMatchObject({ revision: change.revision, hash: change.hash })
      const from = start + random.below(i + 2)
      const since = recent.since(from)
      expect(since?.map(({ revision }) => revision) ?? null).toEqual(
        from < floor ? null : all.map(({ revision }) => revision).filter((each) => each > from),
      )
      const known = from >= floor ? changeAt(from).hash : null
      expect(recent.pointAt(from)?.hash ?? null).toBe(known)
      expect(recent.pointAt(change.revision + 1)).toBe(recent.newest)
    }
  }
})

test('a cached line has the format of the watch protocol', () => {
  const recent = new RecentChanges({ revision: 4, hash: changeAt(4).hash }, 1_000)
  const change = changeAt(5)
  recent.push(encodeChange(change))
  const line = recent.since(4)?.[0]?.line ?? Buffer.alloc(0)
  const { hash, changes } = change
  expect(line).toEqual(
    encodeLine({ type: 'change', revision: 5, hash, changes: changes.map(readChange) }),
  )
  expect(line.toString()).toBe(
    `{"type":"change","revision":5,"hash":"${hash}","changes":[{"op":"delete","kind":"Api","name":"axxxxx"}]}\n`,
  )
  recent.restart({ revision: 9, hash: changeAt(9).hash })
  expect(recent.since(5)).toBeNull()
  expect(recent.since(9)).toEqual([])
})

test.each([0, 3, 3_000])('so has a line of %i changes', (count) => {
  const changes = Array.from({ length: count }, (_, at): AppliedChange['changes'][number] => {
    const name = `n${at}`
    if (at % 3 === 1) return { op: 'delete', kind: 'Api', name }
    const input = new UnreadInput('Api', name, `{"kind":"Api","name":"${name}","spec":"größer"}`)
    const definition = StoredDefinition.written(input, { revision: 5, createdRevision: 5 })
    return { op: 'put', definition }
  })
  const { hash } = changeAt(5)
  const wanted = encodeLine({ type: 'change', revision: 5, hash, changes: changes.map(readChange) })
  expect(encodeChange({ revision: 5, hash, changes }).line.toString()).toBe(wanted.toString())
})
