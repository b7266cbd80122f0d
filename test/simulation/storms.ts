import { expect, test } from 'vitest'
import { simulate } from './simulation.ts'

/** Declares one test for each seed from `first` up to, but not including, `end`. A failure prints how to reproduce it. */
export function storms(first: number, end: number): void {
  test.each(Array.from({ length: end - first }, (_, at) => first + at))('seed %i', async (seed) => {
    const { failure, profile } = await simulate(seed)
    expect(failure, `${profile}, replay: npm run simulate -- ${seed}`).toBeNull()
  })
}
