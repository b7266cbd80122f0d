import type { CliHost } from '#cli/extensions.ts'

/** Adds what stored access records reveal to the commands of the core. */
export function start({ services }: CliHost): void {
  services.provide('diffReport', async () => (await import('./impact.ts')).IMPACT_REPORT)
  services.provide('keyUses', async (...args) => (await import('./impact.ts')).KEY_USES(...args))
  services.provide('findRecords', async (...args) =>
    (await import('./find-request.ts')).findRecords(...args),
  )
  services.provide('describeSection', {
    name: 'traffic',
    title: 'Traffic of the last hour',
    read: async (subject) => (await import('./stats.ts')).describeTraffic(subject),
  })
  services.provide('devNodeFlags', { analytics: 'on' })
  services.provide('devNodeSetup', async (dev) =>
    (await import('../sample/history.ts')).planSampleHistory(dev),
  )
}
