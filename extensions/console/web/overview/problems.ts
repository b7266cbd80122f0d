import type { Problem as ListedProblem } from '#shared/api/problems.ts'
import { splitKey } from '#shared/definitions/changes.ts'
import { kindSpecs, parseKind } from '#shared/definitions/kinds.ts'
import { formatSentence } from '../components/format.ts'
import { upstreamHref } from '../definitions/targets.ts'
import { listExtensions, type Problem } from '../shell/extensions.tsx'
import { href } from '../shell/router.ts'

const TONES = { error: 'bad', warning: 'warning', info: 'accent' } as const
/** The kinds that have a page of their own. */
const PAGES: readonly string[] = ['apis', 'upstreams', 'certificates']

/** Prepares a problem that a node has listed for display. */
export function presentProblem(problem: ListedProblem): Problem {
  const { severity, subject, message, remedy, related = [] } = problem
  const [title = '', ...reason] = message.split(': ')
  // The problems of one gateway or node may have nothing else in common.
  const isProcess = /^(Cluster$|Gateway\/|Node\/)/.test(subject)
  const causes = isProcess ? related : [subject, ...related]
  return {
    severity: TONES[severity],
    title: title.replace(/\.$/, ''),
    detail: reason.length === 0 ? '' : formatSentence(reason.join(': ')),
    remedy,
    causes,
    href: findHref(problem),
    ...findOrigin(problem, causes[0] ?? ''),
    ...listExtensions().flatMap((each) => each.explainProblem?.(problem) ?? [])[0],
  }
}

function findHref({ code, subject }: ListedProblem): string {
  if (code === 'TARGET_FAILING' || code === 'DISCOVERY_FAILING') return upstreamHref(subject)
  const { kind: word, name } = splitKey(subject)
  if (word === 'Gateway') return href(['gateways', name])
  if (word === 'Rollout') return href(['history', name])
  if (word === 'Secret' || word === 'Token') return href(['cluster', `${word.toLowerCase()}s`])
  if (code === 'PLAN_MISSING') return href(['plans'])
  const kind = parseKind(word)
  if (kind === null) return href(['cluster'])
  const { plural } = kindSpecs()[kind]
  return href(PAGES.includes(plural) ? [plural, name] : ['definitions', plural, name])
}

function findOrigin({ code, since }: ListedProblem, definition: string): Pick<Problem, 'origin'> {
  const definitions = [definition]
  // A gateway rejects the latest version of a definition.
  if (code === 'QUARANTINED') return { origin: { definitions, beganBetween: () => true } }
  const { kind, name } = splitKey(definition)
  if (since === undefined || name === '' || parseKind(kind) === null) return {}
  const sinceMs = Date.parse(since)
  const beganBetween = (fromMs: number, toMs: number) => sinceMs >= fromMs && sinceMs <= toMs
  return { origin: { definitions, beganBetween } }
}
