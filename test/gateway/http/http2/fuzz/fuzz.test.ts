// Goal: our engine and node:http2 understand each other, and agree on damaged messages. Method: random messages in both
// roles, without sockets or clocks. `npx node test/gateway/http/http2/fuzz/main.ts` runs the same for longer, with new seeds.
// @module-tag slow
import { testAgreement } from './agreement.ts'

testAgreement(20_000)
