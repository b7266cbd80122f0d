import { groupsText, shareGroup } from '#shared/base/groups.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { isAcceptedBy, teamOf } from '#shared/definitions/ownership.ts'
import { servingGroups } from '#shared/routing/groups/references.ts'
import type { ProposedWrite, Warning } from '../rule.ts'

type Consumer = Extract<Definition, { kind: 'Consumer' }>

/** An import may write thousands of Consumers, which mostly resemble each other. */
const CONSUMERS_CHECKED_MAX = 100

/** Warns about written Consumers that are not valid at an API that their keys or Plans name. Yields after each Consumer. */
export function* findKeyWarnings(write: ProposedWrite): Generator<undefined, readonly Warning[]> {
  const warnings: Warning[] = []
  const consumers = write.edited.filter((each) => each.kind === 'Consumer')
  for (const subject of consumers.slice(0, CONSUMERS_CHECKED_MAX)) {
    yield
    const { enabled, plans = [], credentials } = subject.spec
    const ofKeys = (credentials?.keys ?? []).flatMap(({ apis = [] }) => apis)
    const ofPlans = plans.flatMap((name) => {
      const plan = write.after('Plan', name)
      return plan?.kind === 'Plan' ? (plan.spec.access ?? []).map(({ api }) => api) : []
    })
    for (const api of enabled === false ? [] : new Set([...ofKeys, ...ofPlans])) {
      const reason = explainInvalid(subject, api, write)
      const key = definitionKey('Consumer', subject.name)
      if (reason !== null)
        warnings.push({
          subject,
          text: `${key} cannot be used with the API "${api}", because ${reason}`,
        })
    }
  }
  return warnings
}

function explainInvalid(consumer: Consumer, name: string, { after }: ProposedWrite): string | null {
  const api = after('Api', name)
  if (api === undefined) return null
  const team = after('Team', teamOf(api))
  const accept = team?.kind === 'Team' ? team.spec.accept : undefined
  const groups = servingGroups(api)
  if (!isAcceptedBy({ ...consumer, spec: { groups: [] } }, teamOf(api), accept))
    return `its team does not accept Consumers of the team ${teamOf(consumer)}: an administrator can add it to \`accept\``
  const { groups: own = groups } = consumer.spec
  if (isAcceptedBy(consumer, teamOf(api), accept) && (!groups || !own || shareGroup(groups, own)))
    return null
  return `its \`groups\` do not include ${groupsText(groups ?? [])}: add that to its spec`
}
