// @module-tag slow
import '../../kit/test-plugins.ts'
import { SEED } from '../../seed.ts'
import { testSeeds } from './scenario.ts'

testSeeds(SEED, 6)
