import { definePlugin } from 'raftway/define'

/** Does nothing. A test replaces its code through `pluginCode` of a worker. */
export default definePlugin({
  name: 'test-code',
  stage: 'processing',
  definition: { units: ['query-cost', 'input-tokens', 'output-tokens'] },
  fields: {
    testText: { type: 'text', description: 'a text' },
    testCount: { type: 'count', description: 'a count' },
    testMs: { type: 'millis', description: 'a duration' },
    testAmount: { type: 'amount', description: 'an amount' },
  },
  setup: () => ({}),
})
