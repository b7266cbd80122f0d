import { expect, test } from 'vitest'
import { pluginText } from '#extensions/console/web/editor/compact/wording.ts'
import { PLUGIN_GROUPS } from '#shared/registry/plugin.ts'
import { pluginDeclarations } from '#shared/registry/declared.ts'
import { SCHEMAS } from './schemas.ts'

test.each([
  [{ limits: [{ limit: 600, window: '1m' }] }, '600 per minute'],
  [{ limits: [{ limit: 5, window: '1m30s' }, { limit: 2 }] }, '5 per 90 seconds, 2 at a time'],
  [
    { quotas: [{ limit: 1_000, count: 'input-tokens', period: 'month' }] },
    '1,000 input tokens per month',
  ],
  [{ quotas: [{ limit: 0.5, count: 'cost', period: 'day' }] }, '0.5 EUR per day'],
  [{ defaultTtl: '2h' }, '2 hours'],
  [{ networks: ['10.0.0.0/8', '::1'] }, '10.0.0.0/8 and 1 more'],
  [false, 'disabled'],
])('%j reads as "%s"', (options, text) => {
  expect(pluginText(options, 'EUR')).toBe(text)
})

test('every built-in plugin is in a group of the catalog', () => {
  for (const name of pluginDeclarations().keys())
    expect(PLUGIN_GROUPS).toContain(SCHEMAS[`plugin.${name}`]?.['x-group'])
})
