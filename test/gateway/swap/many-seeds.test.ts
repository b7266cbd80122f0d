// @module-tag simulation
import '../../kit/test-plugins.ts'
import { testSeeds } from './seeds.ts'

testSeeds(1, 200)
