import type { Remarks } from '../parts/remarks.ts'
import type { Backend, Located } from './documents.ts'
import { lostHeaders } from './headers.ts'
import { readProtection, type Protection } from './protection.ts'
import { queryEdits } from './query.ts'
import type { Rule } from './rules.ts'
import { inherit, isSet, unknownMembers, type Settings } from './settings.ts'

/** A parsed backend, shared by all of its APIs. */
export type ReadBackend = {
  readonly settings: Settings
  readonly protection: Protection
  readonly rules: readonly Rule[]
  /** An unsupported setting that may have restricted access. Null: none. */
  readonly unknown: string | null
}

/** Resolves what the settings of a backend and its rules inherit. */
export function readBackend(
  { place, value }: Located<Backend>,
  defaults: Settings,
  remarks: Remarks,
): ReadBackend {
  const host = value.frontend_host ?? ''
  const settings = inherit(defaults, value.settings)
  reportLost(`${place}.settings`, value.settings, remarks)
  const rules = (value.sub_settings ?? []).map((rule, at): Rule => {
    reportLost(`${place}.sub_settings.${at}.settings`, rule.settings, remarks)
    for (const member of ['error_data', 'error_templates'] as const) {
      if (!isSet(rule.settings?.[member])) continue
      const text = 'errors are the same for all paths of an API'
      remarks.lost(`${place}.sub_settings.${at}.settings.${member}`, text)
    }
    const own = inherit(settings, rule.settings)
    const method = (rule.http_method ?? 'any').toUpperCase()
    return {
      method: method === 'ANY' ? null : method,
      expression: rule.regex ?? '',
      settings: own,
      protection: readProtection(own, host),
    }
  })
  const unknown = [
    value.settings,
    ...(value.sub_settings ?? []).map((rule) => rule.settings),
  ].flatMap(unknownMembers)
  return {
    settings,
    protection: readProtection(settings, host),
    rules,
    unknown: unknown.length === 0 ? null : unknown.join(', '),
  }
}

/** Reports settings that have no equivalent. */
function reportLost(place: string, settings: Settings | null | undefined, remarks: Remarks): void {
  if (settings === null || settings === undefined) return
  const lost = (member: string, text: string): void => remarks.lost(`${place}.${member}`, text)
  for (const member of lostHeaders(settings)) {
    lost(
      member,
      'the header is not set, and the incoming one is removed: its name or template has no counterpart',
    )
  }
  if (settings.pass_api_key_query_param === true) {
    lost('pass_api_key_query_param', 'the target gets the key where the client sent it')
  }
  if (queryEdits(settings.append_query_string) === null) {
    lost(
      'append_query_string',
      'the query repeats a name, or has braces: these parameters are not sent',
    )
  }
  for (const member of unknownMembers(settings)) {
    lost(member, 'is not supported, and may have restricted access: the backend responds with 503')
  }
}
