import { realpathSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { relative } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import type { PlacedIssue } from '#shared/documents/placed-definitions.ts'
import type { InputValues } from '#shared/documents/read-definitions.ts'
import type { Candidate } from '#shared/documents/split-text.ts'
import type { Variables } from '#shared/documents/variables.ts'
import { describeError } from '#shared/base/errors.ts'
import { provideEntries } from '../plugins/custom-plugins.ts'
import { getOwnMember } from '#shared/text/json.ts'

/**
 * Runs a TypeScript file with all rights of this process, and returns its default export: a definition, a list, or the result of a
 * function of the variables. An exception becomes an issue.
 */
export async function runModule(file: string, variables: Variables): Promise<InputValues> {
  const candidates: Candidate[] = []
  const issues: PlacedIssue[] = []
  let values: readonly unknown[] = []
  try {
    values = [await unlessStalled(evaluate(file, variables))].flat(Infinity)
  } catch (error) {
    issues.push({ place: findPlace(error, file), path: '', message: describeError(error) })
  }
  for (const [at, value] of values.entries()) {
    const [kind, name] = [getOwnMember(value, 'kind'), getOwnMember(value, 'name')]
    const isNamed = typeof kind === 'string' && typeof name === 'string'
    const place = `${file} (${isNamed ? `${kind}/${name}` : `definition ${at + 1}`})`
    try {
      const json: unknown = JSON.parse(JSON.stringify(value ?? null, refuseLoss))
      candidates.push({ value: json, place: () => place, styleAt: () => 'quoted' })
    } catch (error) {
      issues.push({ place, path: '', message: describeError(error) })
    }
  }
  return { file, candidates, issues }
}

/** Without this, the process would end with code 0 when nothing is left that could settle the promise. */
async function unlessStalled<T>(promise: Promise<T>): Promise<T> {
  const stalled = Promise.withResolvers<never>()
  const reject = (): void => stalled.reject(new Error('it waits for a promise that never settles'))
  process.once('beforeExit', reject)
  try {
    return await Promise.race([promise, stalled.promise])
  } finally {
    process.off('beforeExit', reject)
  }
}

async function evaluate(file: string, variables: Variables): Promise<unknown> {
  provideEntries()
  // The file and those that it imports are ES modules, whatever `type` their package.json has.
  const hooks = registerHooks({
    resolve(specifier, context, next) {
      const found = next(specifier, context)
      return found.url.endsWith('.ts') ? { ...found, format: 'module-typescript' } : found
    },
  })
  try {
    const { default: exported }: { default?: unknown } = await import(pathToFileURL(file).href)
    const value: unknown = await (typeof exported === 'function'
      ? exported(guard(variables))
      : exported)
    if (value !== undefined) return value
    throw new Error(
      'its default export must be a definition, a list of them, or a function that returns them',
    )
  } finally {
    hooks.deregister()
  }
}

/** A missing variable must not be `undefined`: `AUTH === 'on'` would silently switch authentication off. */
function guard(variables: Variables): Readonly<Record<string, string>> {
  return new Proxy(Object.fromEntries(variables), {
    get(known, name) {
      if (typeof name === 'symbol' || name in known || ['then', 'toJSON'].includes(name))
        return Reflect.get(known, name)
      throw new Error(
        `the variable ${name} is not set: set it in a file of --variables, or use --env ${name}`,
      )
    },
  })
}

/** `JSON.stringify` would drop a function, and turn NaN into null, and a RegExp, a Map or a promise into `{}`. */
function refuseLoss(key: string, value: unknown): unknown {
  const type = Object.prototype.toString.call(value).slice('[object '.length, -1)
  const isJson =
    /^(Object|Array|String|Boolean|Null|Undefined)$/.test(type) || Number.isFinite(value)
  if (isJson) return value
  const what = typeof value === 'number' ? String(value) : `of type ${type}`
  throw new Error(
    `${key === '' ? 'it' : `"${key}"`} is ${what}: use only text, numbers, booleans, lists and plain objects`,
  )
}

/** Returns the line at which a file in the module's folder threw. Otherwise returns the module. */
function findPlace(error: unknown, file: string): string {
  const folder = RegExp.escape(new URL('.', pathToFileURL(realpathSync(file))).href)
  const frames = String(getOwnMember(error, 'stack')).matchAll(
    new RegExp(`(${folder}\\S+?):(\\d+)`, 'g'),
  )
  const [, url, line] =
    [...frames].find(([frame]) => !/\/node_modules\/|\/run-module\.ts/.test(frame)) ?? []
  if (url === undefined) return file
  const path = fileURLToPath(url)
  return `${path === realpathSync(file) ? file : relative('.', path)}:${line}`
}
