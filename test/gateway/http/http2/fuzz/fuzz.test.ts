// Goal: our engine and node:http2 understand each other, and agree on damaged messages. Method: random messages in both
// roles, without sockets or clocks. `npm run fuzz:http2` runs the same for longer, with new seeds.
import { testAgreement } from './agreement.ts'

testAgreement(20_000)
