// The same as fuzz.test.ts, for about a minute.
import { testAgreement } from './agreement.ts'

testAgreement(300_000)
