import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'
import { UsageError } from '#cli/command/failures.ts'
import { EFFECTS, type Effect, type Impact } from '../contracts.ts'
import { amount } from '../impact/wording.ts'

type EffectName = Effect['effect']

/** The result of `--fail-on`. */
type FailOnResult = {
  readonly passed: boolean
  /** The listed effects that the change has. */
  readonly found: readonly EffectName[]
  /** Why the preview may have missed some. */
  readonly incomplete: readonly string[]
}

/** Parses the values of `--fail-on`. Throws UsageError. */
export function parseFailOn(values: readonly unknown[]): readonly EffectName[] {
  const words = values.join().split(',')
  return words.map((word) => {
    const effect = EFFECTS.find((each) => each === word.trim())
    if (effect !== undefined) return effect
    throw new UsageError(`--fail-on: "${word}" is not an effect: use ${EFFECTS.join(', ')}`)
  })
}

/** Decides whether a change may pass. It does not if it has one of the `listed` effects, or if the preview is incomplete. */
export function judgeImpact(
  impact: Impact,
  listed: readonly EffectName[],
): { readonly result: FailOnResult; readonly exitCode: ExitCode; readonly message: string } {
  const present = listEffects(impact)
  const found = EFFECTS.filter((each) => listed.includes(each) && present.has(each))
  const incomplete = listGaps(impact)
  const result = { passed: found.length + incomplete.length === 0, found, incomplete }
  if (found.length > 0) {
    const message = `--fail-on failed: the change has these effects: ${found.join(', ')}`
    return { result, exitCode: EXIT.different, message }
  }
  if (incomplete.length > 0) {
    const message = `--fail-on failed, because the preview is incomplete: ${incomplete.join('; ')}`
    return { result, exitCode: EXIT.error, message }
  }
  const doubt = impact.requests === 0 ? 'no requests were recorded' : 'some effects are unknown'
  const message = present.has('unknown')
    ? `warning: --fail-on passed, but ${doubt}. To fail in this case, add "unknown" to --fail-on`
    : `--fail-on passed: the change has none of these effects: ${listed.join(', ')}`
  return { result, exitCode: EXIT.ok, message }
}

function listEffects(impact: Impact): ReadonlySet<EffectName> {
  const effects = new Set(impact.effects.map(({ effect }) => effect))
  if ((impact.opened ?? impact.unprotectedRoutes) !== undefined) effects.add('unprotected')
  if (impact.requests === 0) effects.add('unknown')
  return effects
}

function listGaps({ missing, more, unexamined }: Impact): readonly string[] {
  const gaps = missing.map((node) => `${node} did not send its records: check that node, and retry`)
  if (more === true) gaps.push('there are too many effects to list: split the change')
  if (unexamined !== undefined) {
    const remedy = 'shorten --since, and make sure that nodes store paths and hosts'
    gaps.push(`${amount(unexamined, 'request')} could not be examined: ${remedy}`)
  }
  return gaps
}
