import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'acl',
  group: 'Access control',
  summary: 'Allows or refuses clients by the labels of their Consumer.',
  codes: ['ACCESS_DENIED'],
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    restrictions: () => ['allow', 'allow.*.values', 'deny', 'deny.*', 'deny.*.values.*'],
    impact: {
      admitsLabels({ allow, deny = [] }, labels) {
        const fits = ({ label, values }: (typeof deny)[number]): boolean =>
          Object.hasOwn(labels, label) && (values?.includes(labels[label] ?? '') ?? true)
        return !deny.some(fits) && (allow?.some(fits) ?? true)
      },
    },
  },
})
