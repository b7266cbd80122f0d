// Goal: no combination of directives and requests gives a client a response that was meant for another. Method: random responses and
// requests, evaluated by the policy and by a second model that works only on the text.
// @module-tag slow
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { reuse } from '#extensions/cache/plugin/policy/reuse.ts'
import { mayStore } from '#extensions/cache/plugin/policy/storage.ts'
import type { PolicyOptions } from '#extensions/cache/plugin/policy/types.ts'
import { NOW, OPTIONS, request, response } from './support.ts'

const directive = fc.constantFrom(
  'max-age=60',
  'max-age=0',
  's-maxage=30',
  'public',
  'private',
  'private="x-a"',
  'no-store',
  'no-cache',
  'no-cache="x-a"',
  'must-revalidate',
  'proxy-revalidate',
  'stale-while-revalidate=10',
  'immutable',
)

const anyResponse = fc.record({
  status: fc.constantFrom(200, 200, 203, 206, 404, 500),
  directives: fc.uniqueArray(directive, { maxLength: 5 }),
  more: fc.subarray(['Set-Cookie: s=1', 'Vary: X-Group', 'ETag: "a"', 'Age: 20']),
})

const anyRequest = fc.record({
  method: fc.constantFrom('GET', 'GET', 'GET', 'HEAD', 'POST'),
  caller: fc.constantFrom('alice', 'bob', null),
  fields: fc.subarray([
    'Authorization: Basic YTpi',
    'Cookie: s=1',
    'X-Group: a',
    'Cache-Control: no-store',
  ]),
})

type AnyResponse = typeof anyResponse extends fc.Arbitrary<infer T> ? T : never
type AnyRequest = typeof anyRequest extends fc.Arbitrary<infer T> ? T : never

/** Whether a stored response may be served without validation after some seconds, judged by its text alone. */
function model(
  { status, directives, more }: AnyResponse,
  first: AnyRequest,
  second: AnyRequest,
  { perCaller, seconds }: { readonly perCaller: boolean; readonly seconds: number },
): boolean {
  const says = (text: string): boolean => directives.some((each) => each === text)
  const has = ({ fields }: AnyRequest, name: string): boolean =>
    fields.some((field) => field.startsWith(`${name}:`))
  if (first.method !== 'GET' || second.method === 'POST') return false
  if (status === 206 || says('no-store') || says('private') || says('no-cache')) return false
  if (more.includes('Set-Cookie: s=1') || has(first, 'Cache-Control')) return false
  if (more.includes('Vary: X-Group') && has(first, 'X-Group') !== has(second, 'X-Group'))
    return false
  if (!says('public') && !says('s-maxage=30')) {
    if (has(first, 'Cookie') || has(second, 'Cookie')) return false
    if (has(first, 'Authorization') !== has(second, 'Authorization')) return false
    if (has(first, 'Authorization') && !says('must-revalidate')) return false
    if (perCaller && first.caller !== second.caller) return false
  }
  const maxAge = directives.find((each) => each.startsWith('max-age='))
  const lifetime = says('s-maxage=30') ? 30 : Number(maxAge?.slice('max-age='.length) ?? -1)
  if (lifetime < 0) return false
  const isStrict = says('must-revalidate') || says('proxy-revalidate')
  const extra = says('stale-while-revalidate=10') && !isStrict ? 10 : 0
  const age = seconds + (more.includes('Age: 20') ? 20 : 0)
  return age < lifetime + extra
}

function policy(
  { status, directives, more }: AnyResponse,
  first: AnyRequest,
  second: AnyRequest,
  { perCaller, seconds }: { readonly perCaller: boolean; readonly seconds: number },
): boolean {
  const options: PolicyOptions = { ...OPTIONS, perCaller }
  const [asked, asksNow] = [first, second].map(({ method, caller, fields }) =>
    request(fields.join(' | '), { method, caller }),
  )
  if (asked === undefined || asksNow === undefined) throw new Error('two requests')
  const text = [`Cache-Control: ${directives.join(', ')}`, ...more].join(' | ')
  const decision = mayStore(asked, response(text, status), options)
  if (decision.type === 'pass' || second.method === 'POST') return false
  return ['fresh', 'stale'].includes(reuse(decision.rules, asksNow, options, NOW + seconds * 1_000))
}

const situation = fc.record({ perCaller: fc.boolean(), seconds: fc.integer({ min: 0, max: 80 }) })

test('a stored response is served exactly when a simple model predicts it', () => {
  fc.assert(
    fc.property(anyResponse, anyRequest, anyRequest, situation, (given, first, second, when) => {
      expect(policy(given, first, second, when)).toBe(model(given, first, second, when))
    }),
    { numRuns: 20_000 },
  )
})

test('no caller gets the response of another caller, unless it is marked as public', () => {
  let shared = 0
  fc.assert(
    fc.property(anyResponse, anyRequest, anyRequest, situation, (given, first, second, when) => {
      fc.pre(first.caller !== second.caller)
      if (!policy(given, first, second, { ...when, perCaller: true })) return
      shared += 1
      expect(given.directives.some((each) => each === 'public' || each === 's-maxage=30')).toBe(
        true,
      )
      expect(given.directives).not.toContain('private')
      expect(given.more).not.toContain('Set-Cookie: s=1')
    }),
    { numRuns: 10_000 },
  )
  expect(shared).toBeGreaterThan(10)
})
