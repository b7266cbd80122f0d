// @module-tag slow
import '../../kit/test-plugins.ts'
import { SEED } from '../../seed.ts'
import { testSeeds } from './seeds.ts'

testSeeds(SEED, 6)
