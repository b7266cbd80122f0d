import { describe, expect, test } from 'vitest'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { Quarantine } from '#gateway/config/quarantine.ts'
import { ConfigReplica, type Delta } from '#gateway/config/config-replica.ts'

const A1 = text('a', 1)
const A2 = text('a', 2)
const A3 = text('a', 3)
const B1 = text('b', 1)
const QUARANTINED = [{ kind: 'Api', name: 'a', reason: 'cannot' }] as const

type Served = { readonly replica: ConfigReplica; readonly quarantine: Quarantine }

function createServed(): Served {
  const replica = new ConfigReplica()
  return { replica, quarantine: new Quarantine(replica, []) }
}

function text(name: string, revision: number): string {
  return JSON.stringify({
    kind: 'Api',
    name,
    spec: { routes: [{ path: '/' }] },
    revision,
    createdRevision: 1,
  })
}

function move({ replica }: Served, ...texts: readonly string[]): Delta {
  const hash = new ConfigHash()
  for (const each of texts) hash.add(each)
  const revision = (replica.revision ?? 0) + 1
  const stepped = replica.snapshot({ revision, hash: hash.toHex(), texts })
  if (!stepped.ok) throw new Error(stepped.reason)
  return stepped.delta
}

/** The changes of a step for workers. Consumers have their own tests. */
function step(
  served: Served,
  texts: readonly string[],
  reasons: ReadonlyMap<string, string> = new Map(),
): object {
  const { puts, deletes } = served.quarantine.step(1, move(served, ...texts), reasons, () => null)
  return { puts, deletes }
}

function whole(served: Served): readonly { readonly puts: unknown }[] {
  return served.quarantine.whole().map(({ puts, deletes }) => ({ puts, deletes }))
}

/** A config with a and b in use and confirmed. */
function settled(): Served {
  const served = createServed()
  expect(step(served, [A1, B1])).toEqual({ puts: [A1, B1], deletes: [] })
  served.quarantine.acknowledged([])
  return served
}

test('a new worker gets everything that can be used', () => {
  expect(whole(settled())).toEqual([{ puts: [A1, B1], deletes: [] }])
})

test('a definition that the schemas refuse is held back, and its last good version stays', () => {
  const served = settled()
  const change = step(served, [A2, B1], new Map([['Api/a', 'too new']]))
  expect(change).toEqual({ puts: [], deletes: [] })
  served.quarantine.acknowledged([])
  expect(served.quarantine.quarantined).toEqual([{ kind: 'Api', name: 'a', reason: 'too new' }])
  expect(whole(served)).toEqual([{ puts: [B1, A1], deletes: [] }])
  expect(served.quarantine.saved()?.texts.get('Api/a')).toBe(A2)
  expect(served.quarantine.saved()?.inForce.get('Api/a')).toBe(A1)

  expect(step(served, [A3, B1])).toEqual({ puts: [A3], deletes: [] })
  expect(served.quarantine.acknowledged([])).toBe(true)
  expect(served.quarantine.quarantined).toEqual([])
  expect(whole(served)).toEqual([{ puts: [A3, B1], deletes: [] }])
})

test('a new worker gets a definition that failed to compile after its last good version', () => {
  const served = settled()
  step(served, [A2, B1])
  expect(served.quarantine.acknowledged(QUARANTINED)).toBe(true)
  expect(whole(served)).toEqual([
    { puts: [B1, A1], deletes: [] },
    { puts: [A2], deletes: [] },
  ])
  // Another version that does not compile either: the last good one stays.
  step(served, [A3, B1])
  served.quarantine.acknowledged(QUARANTINED)
  expect(whole(served)[0]?.puts).toEqual([B1, A1])
})

test('a version that was never in use does not replace a later one', () => {
  const served = createServed()
  step(served, [A1])
  served.quarantine.acknowledged(QUARANTINED)
  step(served, [A2])
  served.quarantine.acknowledged(QUARANTINED)
  expect(served.quarantine.saved()?.inForce.size).toBe(0)
  expect(whole(served)).toEqual([
    { puts: [], deletes: [] },
    { puts: [A2], deletes: [] },
  ])
})

test('a delayed deletion keeps the version that is still needed', () => {
  const served = settled()
  step(served, [B1])
  served.quarantine.acknowledged(QUARANTINED)
  expect(whole(served)).toEqual([
    { puts: [B1, A1], deletes: [] },
    { puts: [], deletes: [{ kind: 'Api', name: 'a' }] },
  ])
  expect(served.quarantine.acknowledged([])).toBe(true)
  expect(whole(served)).toEqual([{ puts: [B1], deletes: [] }])
})

describe('Defaults that the schemas refuse', () => {
  const defaults = (revision: number) =>
    JSON.stringify({ kind: 'Defaults', name: 'default', spec: {}, revision, createdRevision: 1 })
  const reasons = new Map([['Defaults/default', 'too new']])
  const standIn = expect.stringContaining('"kind":"Defaults"')

  test('are reported to workers, so that they do not serve APIs without them', () => {
    const served = createServed()
    expect(step(served, [defaults(2), A1], reasons)).toEqual({ puts: [standIn, A1], deletes: [] })
    served.quarantine.acknowledged([{ kind: 'Defaults', name: 'default', reason: 'a stand-in' }])
    expect(served.quarantine.quarantined).toEqual([
      { kind: 'Defaults', name: 'default', reason: 'too new' },
    ])
    expect(whole(served)).toEqual([{ puts: [A1, standIn], deletes: [] }])
  })

  test('come after their last good version when a new worker starts', () => {
    const served = createServed()
    step(served, [defaults(1), A1])
    served.quarantine.acknowledged([])
    step(served, [defaults(2), A1], reasons)
    served.quarantine.acknowledged([{ kind: 'Defaults', name: 'default', reason: 'a stand-in' }])
    expect(whole(served)).toEqual([
      { puts: [A1, defaults(1)], deletes: [] },
      { puts: [standIn], deletes: [] },
    ])
  })
})
