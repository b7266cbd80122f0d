// Complete clusters under random faults. weather.ts causes the faults. oracle.ts and simulation.ts check the properties.
// reproducible.test.ts runs the first seed of each profile, and storms-two.test.ts the second half of the seeds.
// @module-tag simulation
import '../kit/test-plugins.ts'
import { describe } from 'vitest'
import { PROFILES } from './profiles.ts'
import { storms } from './storms.ts'

describe('a second seed for each profile', () => {
  storms(PROFILES.length, 2 * PROFILES.length)
})

storms(2 * PROFILES.length, 115)
