import '#test/kit/test-plugins.ts'
import { describe, expect, test } from 'vitest'
import { CrashGuard } from '#gateway/config/crash-guard.ts'

const MINUTE_MS = 60_000

describe.each([true, false])('with revisions in definitions: %s', (hasRevisions) => {
  function start() {
    const guard = new CrashGuard({ hasRevisions })
    const texts = new Map<string, string>()
    let [revision, nowMs] = [0, 0]
    const review = (): string[] => {
      guard.step(guard.review([...texts.values()]), [])
      return Array.from(guard.quarantined, ({ name }) => name)
    }
    return {
      write: (name: string, kind = 'Api', spec: object = { routes: [{ path: '/' }] }) => {
        const text = JSON.stringify({ kind, name, spec, revision: ++revision })
        const change = { clusterId: null, revision, puts: [text], isFirst: false }
        guard.noteChange({ ...change, previousDefaults: texts.get('default') }, ++nowMs)
        texts.set(name, text)
        return review()
      },
      crash: (times: number, startedAtMs = nowMs) => {
        for (let count = 0; count < times; count++)
          guard.noteFault([...texts.values()], startedAtMs, ++nowMs)
        return review()
      },
      wait: (minutes: number) => {
        guard.expire((nowMs += minutes * MINUTE_MS))
        return review()
      },
    }
  }

  test('three faults close the newest change to APIs, and three more the one before', () => {
    const { crash, write } = start()
    write('a')
    write('b')
    for (const kind of ['Secret', 'Certificate']) write(kind.toLowerCase(), kind)
    expect([crash(2), crash(1), crash(2), crash(1), crash(3)]).toEqual([
      [],
      ['b'],
      ['b'],
      ['a'],
      [],
    ])
  })

  test('faults of workers that have run the closed API do not reopen it', () => {
    const { crash, write } = start()
    write('a')
    expect(crash(8, 0)).toEqual(['a'])
  })

  test('a new version or ten minutes reopen an API, and an old change is not suspected', () => {
    const { crash, wait, write } = start()
    write('a')
    expect([
      crash(3),
      write('a'),
      crash(3),
      wait(9),
      wait(2),
      crash(3),
      wait(11),
      wait(11),
      crash(3),
    ]).toEqual([['a'], [], ['a'], ['a'], [], ['a'], [], [], []])
  })

  test('a second wrong change does not reopen the first', () => {
    const { crash, wait, write } = start()
    write('a')
    crash(3)
    wait(2)
    write('b')
    expect(crash(3)).toEqual(['a', 'b'])
  })

  test.each([
    [{ currency: 'EUR' }, ['default']],
    [{ plugins: { 'test-key': {} } }, []],
  ])('Defaults go back only if they have the same checks: %j', (spec, closed) => {
    const { crash, write } = start()
    write('default', 'Defaults', {})
    write('default', 'Defaults', spec)
    expect(crash(3)).toEqual(closed)
  })
})
