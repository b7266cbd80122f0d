import type { ProposedWrite, Warning } from '#control-plane/admission/rule.ts'
import { optionsOf } from '#shared/registry/sections.ts'
import { listOffers, showsPublication } from '../settings.ts'
import { findPortal } from './portals.ts'

type Config = Pick<ProposedWrite['stored'], 'get' | 'listOf'>

/** The plugins that accept a developer's key, or a token for it. */
const AUTHENTICATORS = ['key-auth', 'jwt']

/** Warns about the Publications for which developers cannot get a key, if a write changes them or causes that. */
export function reviewPublications(write: ProposedWrite): readonly Warning[] {
  const written = write.changes.filter((each) => each.after === null || write.isEdited(each))
  const [before, after] = [write.stored, { get: write.after, listOf: write.listOf }]
  const isRelevant = written.some(({ kind, name }) =>
    kind === 'Api'
      ? findPortal(after, name) !== null || (needsKey(after, name) && !needsKey(before, name))
      : kind === 'Publication' || kind === 'Plan' || kind === 'Defaults',
  )
  const found = isRelevant ? listUnreachable(after) : []
  if (found.length === 0) return []
  const known = new Set(listUnreachable(before).map(({ text }) => text))
  const changed = new Set(written.flatMap(({ kind, name }) => (kind === 'Publication' ? name : [])))
  return found.filter(({ subject, text }) => changed.has(subject.name) || !known.has(text))
}

function listUnreachable(config: Config): readonly Warning[] {
  const publications = config.listOf('Publication').filter((each) => each.kind === 'Publication')
  if (publications.length === 0) return []
  const portals = config.listOf('Api').flatMap(({ name }) => findPortal(config, name) ?? [])
  // A Plan without `access` does not count, because no portal may offer it.
  const rules = config
    .listOf('Plan')
    .filter((each) => each.kind === 'Plan')
    .flatMap(({ name, spec }) => (spec.access ?? []).map(({ api }) => ({ api, plan: name })))
  const rulesByApi = Map.groupBy(rules, ({ api }) => api)
  return publications.flatMap((subject) => {
    const { api } = subject.spec
    if (!needsKey(config, api)) return []
    const plans = new Set(rulesByApi.get(api)?.map(({ plan }) => plan))
    const warn = (which: string, where: string) => ({
      subject,
      text: `Publication/${subject.name}: no Plan${which} allows the API "${api}", so developers cannot get a key for it: add {api: ${api}} to \`access\` of ${where}`,
    })
    const showing = portals.filter((portal) => showsPublication(portal, subject))
    if (showing.length === 0) return plans.size === 0 ? [warn('', 'a Plan')] : []
    return showing
      .filter(({ options }) => !listOffers(options).some(({ name }) => plans.has(name)))
      .map(({ name }) => warn(` of the portal "${name}"`, 'one of its Plans'))
  })
}

/** An API that is open to everyone needs no Plan. */
function needsKey(config: Config, name: string): boolean {
  const [api, defaults] = [config.get('Api', name), config.get('Defaults', 'default')]
  if (api?.kind !== 'Api') return false
  const inherited = {
    ...(defaults?.kind === 'Defaults' && defaults.spec.plugins),
    ...api.spec.plugins,
  }
  return api.spec.routes.some(({ plugins }) =>
    AUTHENTICATORS.some((each) => Boolean(optionsOf(plugins, each) ?? optionsOf(inherited, each))),
  )
}
