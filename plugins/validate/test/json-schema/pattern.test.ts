// @module-tag slow
import { expect, test } from 'vitest'
import { OutOfTime } from '../../json-schema/pattern-runner.ts'
import { compilePattern } from '../../json-schema/pattern.ts'
import { ValidationRun } from '../../json-schema/run.ts'
import { processorMs } from '#test/processor-time.ts'

function matcherOf(source: string): (text: string) => boolean {
  const compiled = compilePattern(source)
  if (!compiled.ok) throw new Error(compiled.reason)
  return (text) => compiled.pattern.test(text, new ValidationRun([], 1))
}

test('an aborted match leaves its pattern usable, and does not slow down other patterns', async () => {
  const slow = matcherOf('(a|b)*a(a|b){500}$')
  let others: readonly ((text: string) => boolean)[] = []
  const matchOthers = (): void => expect(others.some((matches) => matches('name'))).toBe(false)
  const compileMs = await processorMs(() => {
    others = Array.from({ length: 1_000 }, (_, at) => matcherOf(`^[a-z]{1,90}${at}$`))
    matchOthers()
  })
  const text = 'abbabaa'.repeat(100_000)
  expect(() => slow(text)).toThrow(OutOfTime)
  expect(await processorMs(matchOthers)).toBeLessThan(compileMs / 5)
  expect([slow(`a${'b'.repeat(500)}`), slow('b'.repeat(501))]).toEqual([true, false])
})
