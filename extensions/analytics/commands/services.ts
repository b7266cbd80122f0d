import type { CliHost } from '#cli/extensions.ts'

/** Adds what stored access records reveal to the commands of the core. */
export function start({ services }: CliHost): void {
  services.provide('diffReport', async () => (await import('./impact.ts')).IMPACT_REPORT)
  services.provide(
    'recordQueries',
    async () => (await import('./record-queries.ts')).RECORD_QUERIES,
  )
  services.provide('describeSection', {
    name: 'traffic',
    title: 'Traffic of the last hour',
    read: async (subject) => (await import('./stats.ts')).describeTraffic(subject),
  })
  services.provide('devNodes', async (dev) => {
    await (await import('../sample/history.ts')).planSampleHistory(dev)
    return { analytics: 'on' }
  })
}
