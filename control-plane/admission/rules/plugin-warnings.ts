import { definitionKey } from '#shared/definitions/changes.ts'
import { listPluginRules } from '#shared/registry/sections.ts'
import type { ProposedConfig } from '../proposed-config.ts'
import type { Warning } from '../rule.ts'

/** Collects what plugins say about their options in the written APIs. Yields after each API. */
export function* findPluginWarnings(
  config: ProposedConfig,
): Generator<undefined, readonly Warning[]> {
  const warnings: Warning[] = []
  for (const api of config.edited.filter((each) => each.kind === 'Api')) {
    const key = definitionKey('Api', api.name)
    for (const [at, { plugins }] of [api.spec, ...api.spec.routes].entries()) {
      const place = at === 0 ? 'spec' : `spec.routes.${at - 1}`
      for (const { name, options, rules } of listPluginRules(plugins)) {
        for (const { path, message } of rules.warnings?.(options) ?? [])
          warnings.push({
            subject: api,
            text: `${key}: ${place}.plugins.${name}.${path}: ${message}`,
          })
      }
    }
    yield
  }
  return warnings
}
