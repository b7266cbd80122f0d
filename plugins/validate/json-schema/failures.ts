import type { EvaluationPlugin, ValidationContext } from '@hyperjump/json-schema/experimental'
import { canonicalText } from './assertions.ts'
import { formatWords } from './formats.ts'
import type { Instance } from './instance.ts'
import type { Pattern } from './pattern.ts'
import { TooMuchToCheck } from './run.ts'

/** One reason why a value is invalid. `path` begins at the value. */
type Failure = { readonly path: readonly (string | number)[]; readonly message: string }

/** A failure before its path is computed. Most are discarded, because another alternative matches. */
type PendingFailure = {
  readonly instance: Instance
  readonly message: string
  /** The name of a missing member. */
  readonly member?: string
  /** If `const` or `enum` failed: the number of values that it allows. */
  readonly choices?: number
}

type Context = ValidationContext & {
  findings?: PendingFailure[]
  /** The value that the keyword applies to. */
  subject?: object
  /** For a keyword whose subschemas may fail, such as `anyOf`: the findings of each. */
  attempts?: PendingFailure[][] | null
}

/** Ends an evaluation that has found enough failures. */
const ENOUGH = new Error('enough failures')
/** A failure costs as much as several keywords. */
const FINDING_STEPS = 8
/** Values and characters that a message quotes. */
const QUOTED_MAX = 10
const QUOTED_CHARS_MAX = 200
/** A member that fails in every alternative is an ordinary mistake, and may outweigh the tag. */
const TAGS_TRIED_MAX = 3

/** An evaluation plugin that explains in plain words why a value is invalid. */
export class FailureCollector implements EvaluationPlugin<Context> {
  readonly #findings: PendingFailure[] = []
  readonly #max: number

  constructor(max: number) {
    this.#max = max
  }

  /** Runs the evaluation of an invalid value with this plugin. Returns at least one failure, also if the steps run out. */
  collect(evaluate: () => unknown): readonly Failure[] {
    try {
      evaluate()
    } catch (error) {
      if (error !== ENOUGH && !(error instanceof TooMuchToCheck)) throw error
    }
    return this.#findings.length > 0
      ? this.#findings.map(toFailure)
      : [{ path: [], message: 'does not match its schema' }]
  }

  beforeSchema(_uri: string, _instance: Instance, context: Context): void {
    context.attempts?.push((context.findings = []))
  }

  beforeKeyword(...[, node, context, parent, keyword]: Hook<'beforeKeyword'>): void {
    context.subject = node
    context.findings = parent.findings ?? this.#findings
    context.attempts = keyword.simpleApplicator === true ? null : []
  }

  afterKeyword(...[[, uri], node, { attempts }, isValid, parent]: Hook<'afterKeyword'>): void {
    if (isValid || !attempts || (parent.findings?.length ?? 0) >= this.#max) return
    const instance = node as Instance
    for (const { length } of attempts) instance.run.spend(2 * length)
    const name = uri.slice(uri.lastIndexOf('/') + 1)
    for (const finding of explain(name, instance, attempts)) {
      if (!this.#add(finding, parent)) return
    }
  }

  afterSchema(uri: string, instance: Instance, context: Context, isValid: boolean): void {
    if (isValid || context.ast[uri] !== false) return
    const isChild = (context.subject ?? instance) !== instance && !instance.isName
    const ofChild =
      typeof instance.key === 'number' ? 'is one element too many' : 'is not a known property'
    const message = isChild ? ofChild : 'is not permitted'
    this.#add({ instance, message }, context)
  }

  /** Returns whether the list has room for more. */
  #add(finding: PendingFailure, { findings = this.#findings }: Context): boolean {
    finding.instance.run.spend(FINDING_STEPS)
    if (findings.length < this.#max) findings.push(finding)
    if (this.#findings.length >= this.#max) throw ENOUGH
    return findings.length < this.#max
  }
}

type Hook<Name extends 'beforeKeyword' | 'afterKeyword'> = Parameters<
  Required<EvaluationPlugin<Context>>[Name]
>

function toFailure({ instance, member, message }: PendingFailure): Failure {
  const path: (string | number)[] = member === undefined ? [] : [member]
  for (let at = instance; at.owner !== null; at = at.owner) path.unshift(at.key)
  const prefix = instance.isName ? 'has a name that is not permitted: it ' : ''
  return { path, message: prefix + message }
}

const TYPE_WORDS: Readonly<Record<string, string>> = {
  string: 'text',
  number: 'a number',
  integer: 'a whole number',
  boolean: 'true or false',
  object: 'an object',
  array: 'a list',
  null: 'null',
}

function counted(comparison: string, noun: string): (bound: number) => string {
  return (bound) => `must have ${comparison} ${bound} ${noun}${bound === 1 ? '' : 's'}`
}

/** By keyword. Each gets the parsed value of its keyword. */
const MESSAGES: Readonly<Record<string, (value: never) => string>> = {
  type: (names: string[]) => `must be ${names.map((name) => TYPE_WORDS[name]).join(' or ')}`,
  minimum: (bound: number) => `must be at least ${bound}`,
  maximum: (bound: number) => `must be at most ${bound}`,
  exclusiveMinimum: (bound: number) => `must be more than ${bound}`,
  exclusiveMaximum: (bound: number) => `must be less than ${bound}`,
  multipleOf: (step: number) => `must be a multiple of ${step}`,
  minLength: counted('at least', 'character'),
  maxLength: counted('at most', 'character'),
  minItems: counted('at least', 'element'),
  maxItems: counted('at most', 'element'),
  minProperties: counted('at least', 'member'),
  maxProperties: counted('at most', 'member'),
  pattern: ({ source }: Pattern) => `must match ${source.slice(0, QUOTED_CHARS_MAX)}`,
  format: (name: string) => `must be ${formatWords(name)}`,
  uniqueItems: () => 'must not contain duplicate elements',
}

/** Yields the findings for a keyword of the innermost schema, which has failed. */
function* explain(
  name: string,
  instance: Instance,
  attempts: PendingFailure[][],
): Generator<PendingFailure> {
  const keywords = instance.run.stack.at(-1)?.parse().keywords
  const value = keywords?.get(name) as never
  const matches = attempts.flatMap(({ length }, at) => (length === 0 ? at + 1 : []))
  const isMissing = (member: string): boolean => !Object.hasOwn(instance.value ?? {}, member)
  if (name === 'enum' || name === 'const') yield { instance, ...describeChoices(value) }
  else if (name === 'required' || name.startsWith('dependent')) {
    const lists = Object.entries<string[]>(name === 'required' ? {} : value)
    const names =
      name === 'required' ? value : lists.flatMap(([key, list]) => (isMissing(key) ? [] : list))
    for (const member of names)
      if (isMissing(member)) yield { instance, member, message: 'is required' }
  } else if (name === 'contains') {
    const min = Number(keywords?.get('minContains') ?? 1)
    const tooFew = min === 1 ? 'an element' : `${min} elements`
    const amount =
      matches.length < min ? tooFew : `at most ${Number(keywords?.get('maxContains'))} elements`
    yield { instance, message: `must have ${amount} of a certain form` }
  } else if (name.endsWith('Of') && name !== 'multipleOf') {
    const numbers = matches.slice(0, QUOTED_MAX).join(' and ')
    if (matches.length === 0) yield* closest(attempts, instance)
    else
      yield {
        instance,
        message: `matches more than one of the mutually exclusive forms: ${numbers}`,
      }
  } else yield { instance, message: MESSAGES[name]?.(value) ?? 'has a form that is not permitted' }
}

const CHOICES = new WeakMap<object, Pick<PendingFailure, 'message' | 'choices'>>()

function describeChoices(values: readonly unknown[]): Pick<PendingFailure, 'message' | 'choices'> {
  const known = CHOICES.get(values)
  if (known !== undefined) return known
  const quoted = values.slice(0, QUOTED_MAX).map((value) => canonicalText(value, null))
  const shown = quoted.join(', ').slice(0, QUOTED_CHARS_MAX)
  const more = values.length > QUOTED_MAX || shown.length === QUOTED_CHARS_MAX ? ' …' : ''
  const message = `must be ${values.length > 1 ? 'one of ' : ''}${shown}${more}`
  CHOICES.set(values, { message, choices: values.length })
  return { message, choices: values.length }
}

/** Returns the findings of the alternative that was probably meant: it has the right type and tag, and the fewest findings. */
function closest(
  attempts: readonly PendingFailure[][],
  instance: Instance,
): readonly PendingFailure[] {
  const isOtherType = ([first, ...others]: readonly PendingFailure[]): boolean =>
    others.length === 0 && first?.instance === instance && first.message.startsWith('must be ')
  const close = attempts.filter((findings) => !isOtherType(findings))
  const [best] = withMatchingTag(close, instance).toSorted((a, b) => a.length - b.length)
  if (best !== undefined) return best
  const words = new Set(attempts.flat().map(({ message }) => message.slice('must be '.length)))
  return [{ instance, message: `must be ${[...words].join(', or ')}` }]
}

/**
 * Drops the alternatives that expect another value of the tag. The tag is the member whose `const` or `enum` fails most often.
 * Constants count double, because other members have an `enum` too.
 */
function withMatchingTag(
  attempts: readonly PendingFailure[][],
  owner: Instance,
): readonly PendingFailure[][] {
  const tagOf = ({ choices, instance }: PendingFailure): unknown =>
    choices !== undefined && instance.owner === owner ? instance.key : undefined
  const weights = new Map<unknown, number>()
  for (const finding of attempts.flat()) {
    const tag = tagOf(finding)
    if (tag !== undefined)
      weights.set(tag, (weights.get(tag) ?? 0) + (finding.choices === 1 ? 2 : 1))
  }
  for (const [tag] of [...weights].toSorted(([, a], [, b]) => b - a).slice(0, TAGS_TRIED_MAX)) {
    const matching = attempts.filter((findings) => !findings.some((each) => tagOf(each) === tag))
    if (matching.length > 0) return matching
  }
  return attempts
}
