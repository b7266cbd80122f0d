// @module-tag simulation
import '../../kit/test-plugins.ts'
import { testSeeds } from './scenario.ts'

testSeeds(1, 200)
