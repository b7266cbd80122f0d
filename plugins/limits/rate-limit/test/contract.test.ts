// Goal: limits of scope cluster keep their contract without a store. Method: requests to a worker that counts in memory.
import { describe } from 'vitest'
import { testClusterLimits } from '../../test/contract.ts'

describe('limits in memory', () => {
  testClusterLimits(() => Promise.resolve(null))
})
