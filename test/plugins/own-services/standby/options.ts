import { declarePlugin, z } from 'raftway/plugin'

export const declaration = declarePlugin({
  name: 'standby',
  summary: 'Uses the parts of the plugin API that outlive a phase.',
  example: { upstream: 'spare' },
  options: z.strictObject({ upstream: z.string(), fault: z.enum(['throws', 'loops']).optional() }),
})
