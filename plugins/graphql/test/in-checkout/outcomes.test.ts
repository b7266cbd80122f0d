// Goal: the errors in a GraphQL response decide the outcome of the request, and whether the target is blamed.
// @module-tag slow
/* oxlint-disable vitest/expect-expect -- A helper asserts. */
import { describe, test } from 'vitest'
import {
  type Expected,
  type Rig,
  httpRig,
  expectOutcome,
} from '#test/gateway/request/outcome-rig.ts'

const graphql = (result: object): Rig =>
  httpRig((response) => response.end(JSON.stringify(result)), {}, { graphql: {} })

const RESOLVER_ERROR = { message: 'no database', path: ['a'] }

const AT = { locations: [{ line: 1, column: 3 }] }

const executionError = (message: string): object => ({
  errors: [{ message, ...AT, path: ['a'], extensions: { code: 'INTERNAL_SERVER_ERROR' } }],
  data: null,
})

describe.each<readonly [string, Rig, Expected]>([
  [
    'partial GraphQL data',
    graphql({ errors: [RESOLVER_ERROR], data: { a: null } }),
    ['ok', null, 'spared'],
  ],
  [
    'a GraphQL response without data',
    graphql({ errors: [{ ...RESOLVER_ERROR, ...AT }], data: null }),
    ['failed', null, 'blamed'],
  ],
  [
    'an invalid GraphQL query',
    graphql({ data: null, errors: [{ message: 'no such field', ...AT }] }),
    ['refused', null, 'spared'],
  ],
  [
    'a GraphQL field that needs a login',
    graphql({ errors: [{ ...RESOLVER_ERROR, extensions: { code: 'UNAUTHENTICATED' } }] }),
    ['refused', null, 'spared'],
  ],
  [
    'an invalid argument that a GraphQL server finds during execution',
    graphql(executionError('Argument "id" of non-null type "ID!" must not be null.')),
    ['refused', null, 'spared'],
  ],
  [
    'a GraphQL lookup that finds nothing for a non-null field',
    graphql(executionError('Cannot return null for non-nullable field Query.a.')),
    ['failed', null, 'spared'],
  ],
  [
    'a GraphQL subscription that the server cannot serve',
    graphql(executionError('Subscription field must return Async Iterable. Received: undefined.')),
    ['failed', null, 'spared'],
  ],
  [
    'a GraphQL error of unknown origin',
    graphql({ errors: [{ message: 'too complex' }] }),
    ['failed', null, 'spared'],
  ],
])('%s', (_name, rig, expected) => {
  test(`is ${expected[0]}, and the target is ${expected[2]}`, () => expectOutcome(rig, expected))
})
