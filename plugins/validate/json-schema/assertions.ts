// The keywords that test a value without applying a subschema.
import { isObject, getOwnMember, type JsonObject } from 'raftway/content'
import { hasFormat } from './formats.ts'
import { hasChars, type Pattern } from './pattern.ts'
import { LIGHT_STEP, type ValidationRun } from './run.ts'

/** Whether a value satisfies one keyword. */
export type Assertion = (value: unknown, run: ValidationRun) => boolean

/** By keyword. Each gets the parsed value of its keyword. */
export const ASSERTIONS: Readonly<Record<string, (given: never) => Assertion>> = {
  enum: oneOfValues,
  const: oneOfValues,
  minimum: (min: number) => (value) => typeof value !== 'number' || value >= min,
  maximum: (max: number) => (value) => typeof value !== 'number' || value <= max,
  exclusiveMinimum: (min: number) => (value) => typeof value !== 'number' || value > min,
  exclusiveMaximum: (max: number) => (value) => typeof value !== 'number' || value < max,
  multipleOf: (step: number) => (value) => typeof value !== 'number' || isMultiple(value, step),
  minLength: (min: number) => (value, run) =>
    typeof value !== 'string' || hasChars(value, min, run),
  maxLength: (max: number) => (value, run) =>
    typeof value !== 'string' || !hasChars(value, max + 1, run),
  pattern: (pattern: Pattern) => (value, run) =>
    typeof value !== 'string' || pattern.test(value, run),
  format: (name: string) => (value, run) =>
    run.formats === false ||
    (run.formats !== true && run.formats[name] === false) ||
    hasFormat(value, name, run),
  required: (names: readonly string[]) => (value, run) =>
    !isObject(value) || hasAll(value, names, run),
  minProperties: (min: number) => (value, run) =>
    !isObject(value) || run.listNames(value).length >= min,
  maxProperties: (max: number) => (value, run) =>
    !isObject(value) || run.listNames(value).length <= max,
  dependentRequired,
  dependentNames: dependentRequired,
  minItems: (min: number) => (value) => !Array.isArray(value) || value.length >= min,
  maxItems: (max: number) => (value) => !Array.isArray(value) || value.length <= max,
  uniqueItems: (isRequired: boolean) => (value, run) =>
    !isRequired || !Array.isArray(value) || isUnique(value, run),
}

function isCompound(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}

function oneOfValues(values: readonly unknown[]): Assertion {
  const scalars = new Set(values.filter((value) => !isCompound(value)))
  const compounds = new Set(values.filter(isCompound).map((value) => canonicalText(value, null)))
  return (value, run) => {
    if (isCompound(value)) return compounds.size > 0 && compounds.has(canonicalText(value, run))
    if (typeof value === 'string') run.spend(value.length >> 7)
    return scalars.has(value)
  }
}

function isMultiple(value: number, step: number): boolean {
  if (Number.isInteger(value) && Number.isInteger(step)) return value % step === 0
  // 0.07 is a multiple of 0.01, although their quotient is 7.000000000000001.
  const quotient = value / step
  return Math.abs(quotient - Math.round(quotient)) <= Math.abs(quotient) * 2 ** -50
}

function hasAll(object: JsonObject, names: readonly string[], run: ValidationRun): boolean {
  for (const name of names) {
    run.spend(LIGHT_STEP)
    if (!Object.hasOwn(object, name)) return false
  }
  return true
}

function dependentRequired(given: Readonly<Record<string, readonly string[]>>): Assertion {
  const lists = Object.entries(given)
  return (value, run) => {
    if (!isObject(value)) return true
    run.spend(lists.length * LIGHT_STEP)
    return lists.every(([name, names]) => !Object.hasOwn(value, name) || hasAll(value, names, run))
  }
}

/** Compares only the elements whose hashes collide. The hashes are sorted, because clients could make them collide in a Set too. */
function isUnique(list: readonly unknown[], run: ValidationRun): boolean {
  if (list.length < 2) return true
  run.spend(4 + list.length)
  const hashes = new Int32Array(list.length)
  for (let at = 0; at < list.length; at++) hashes[at] = hashValue(list[at], run)
  const repeated = hashes.toSorted().filter((hash, at, all) => hash === all[at + 1])
  if (repeated.length === 0) return true
  run.spend(8 * repeated.length)
  const suspects = new Set(Array.from(repeated, (hash) => `#${hash}`))
  const isSuspect = (hash = 0): boolean =>
    repeated.length < 64 ? repeated.includes(hash) : suspects.has(`#${hash}`)
  const alike = list.filter((_, at) => isSuspect(hashes[at]))
  return new Set(alike.map((element) => canonicalText(element, run))).size === alike.length
}

const FLOAT = new Float64Array(1)
const FLOAT_HALVES = new Int32Array(FLOAT.buffer)

/** Equal values have equal hashes, whatever the order of their members. */
function hashValue(value: unknown, run: ValidationRun): number {
  if (typeof value === 'number') {
    // Adding 0 turns -0 into 0.
    FLOAT[0] = value + 0
    return mix(mix(1, FLOAT_HALVES[0] ?? 0), FLOAT_HALVES[1] ?? 0)
  }
  let hash = 2
  if (Array.isArray(value)) {
    run.spend((1 + value.length) * LIGHT_STEP)
    for (const element of value) hash = mix(hash, hashValue(element, run))
  } else if (isObject(value)) {
    for (const name of run.listNames(value))
      hash = (hash + mix(hashValue(name, run), hashValue(value[name], run))) | 0
  } else {
    const text = String(value)
    run.spend(text.length / 32)
    for (let at = 0; at < text.length; at++) hash = mix(hash, text.charCodeAt(at))
  }
  return hash
}

function mix(hash: number, part: number): number {
  const product = Math.imul(hash ^ part, 0x9e3779b1)
  return product ^ (product >>> 15)
}

/** Returns JSON with sorted members, which only equal values share. `run` is null for a value in a schema. */
export function canonicalText(value: unknown, run: ValidationRun | null): string {
  if (typeof value === 'string') {
    run?.spend(value.length >> 5)
    return JSON.stringify(value)
  }
  if (value === null || typeof value !== 'object') return String(value)
  const names = Array.isArray(value) ? [] : Object.keys(value).toSorted()
  run?.spend(2 + 2 * (Array.isArray(value) ? value.length : names.length))
  const member = (name: string): string =>
    `${canonicalText(name, run)}:${canonicalText(getOwnMember(value, name), run)}`
  const text = Array.isArray(value)
    ? `[${value.map((element) => canonicalText(element, run)).join()}]`
    : `{${names.map(member).join()}}`
  // Each level copies the text of its contents.
  run?.spend(text.length >> 4)
  return text
}
