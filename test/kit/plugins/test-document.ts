import { definePlugin } from 'raftway/plugin'

/** Its document says how compiling it misbehaves: see `compileDocument` in `../plugin-options.ts`. */
export default definePlugin({
  name: 'test-document',
  refuses: false,
  load: {
    options: async () => ({ schema: (await import('../plugin-options.ts')).SCHEMAS.document }),
  },
  definition: {
    formats: { text: 'text' },
    warnings({ text }) {
      const before = process.threadCpuUsage()
      if (text === 'slow rule') while (process.threadCpuUsage(before).user < 500_000);
      return []
    },
  },
  setup: () => ({}),
})
