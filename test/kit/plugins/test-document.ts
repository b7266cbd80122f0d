import { definePlugin } from 'raftway/plugin'

/** Its document is `{"is": "…"}`. Compiling `loop` never ends, `buffers` needs a gigabyte outside the heap, and `slow rule` slows down `warnings`. */
export default definePlugin({
  name: 'test-document',
  refuses: false,
  load: {
    options: async () => ({ schema: (await import('../plugin-options.ts')).SCHEMAS.document }),
  },
  documents: {
    createDocumentCheck: () =>
      function* ({ value }) {
        const { is } = JSON.parse(String(value))
        if (is === 'loop') for (;;);
        const kept: Buffer[] = []
        for (let left = is === 'buffers' ? 256 : 0; left > 0; left--) {
          kept.push(Buffer.alloc(4 * 2 ** 20, 1))
          yield
        }
        return []
      },
  },
  definition: {
    formats: { text: 'json' },
    warnings({ text }) {
      const before = process.threadCpuUsage()
      if (text.includes('slow rule')) while (process.threadCpuUsage(before).user < 300_000);
      return []
    },
  },
  setup: () => ({}),
})
