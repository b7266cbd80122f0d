// The same as fuzz.test.ts, for about a minute.
// @module-tag simulation
import { testAgreement } from './agreement.ts'

testAgreement(300_000)
