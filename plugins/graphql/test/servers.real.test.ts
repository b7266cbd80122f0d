// Goal: real GraphQL clients and servers work through the plugin. Method: Apollo Client and graphql-ws call Yoga and Apollo Server.
// Yoga's types add those of the DOM, so extensions/console/test/web/tsconfig.json checks this file.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { hash } from 'node:crypto'
import {
  ApolloClient,
  ApolloLink,
  CombinedGraphQLErrors,
  gql,
  HttpLink,
  InMemoryCache,
} from '@apollo/client'
import { Defer20220824Handler } from '@apollo/client/incremental'
import { BatchHttpLink } from '@apollo/client/link/batch-http'
import { PersistedQueryLink } from '@apollo/client/link/persisted-queries'
import { ApolloServer } from '@apollo/server'
import { startStandaloneServer } from '@apollo/server/standalone'
import { useDeferStream } from '@graphql-yoga/plugin-defer-stream'
import { buildClientSchema, getIntrospectionQuery } from 'graphql'
import { createClient } from 'graphql-ws'
import { useServer } from 'graphql-ws/use/ws'
import { createSchema, createYoga } from 'graphql-yoga'
import { describe, expect, onTestFinished, test } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import { gatewayTo, JSON_TYPE, upload } from './support.ts'

const typeDefs = `
  scalar File
  type Query { me: User, broken: String, required: String!, late: String }
  type User { name: String, email: String, friend: User }
  type Mutation { read(file: File): String }
  type Subscription { count: Int, secret: Int }`

const OPTIONS = {
  depthMax: 3,
  deniedFields: ['User.email', 'Subscription.secret'],
  schema: typeDefs,
  uploadBytesMax: 10_000,
}

/** The subscription `count` sends its second value after `proceed`, and `late` resolves then. */
function startResolvers() {
  const { promise, resolve } = Promise.withResolvers<void>()
  const resolvers = {
    Query: {
      late: () => promise.then(() => 'here'),
      me: () => ({ name: 'Ada' }),
      required: () => Promise.reject(new Error('broken')),
      broken: () => Promise.reject(new Error('broken')),
    },
    Mutation: { read: (_: unknown, { file }: { file: File }) => file.text() },
    Subscription: {
      count: {
        async *subscribe() {
          yield { count: 1 }
          await promise
          yield { count: 2 }
        },
      },
    },
  }
  return { resolvers, proceed: resolve }
}

async function startYoga() {
  const { resolvers, proceed } = startResolvers()
  const schema = createSchema({ typeDefs, resolvers })
  const yoga = createYoga({ schema, batching: true, logging: false, plugins: [useDeferStream()] })
  const server = createServer((request, response) => void yoga(request, response))
  useServer({ schema }, new WebSocketServer({ server }))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, proceed }
}

async function startApollo() {
  const { resolvers } = startResolvers()
  const server = new ApolloServer({
    typeDefs,
    resolvers,
    allowBatchedHttpRequests: true,
    introspection: true,
    stopOnTerminationSignals: false,
  })
  const { url } = await startStandaloneServer(server, { listen: { port: 0, host: '127.0.0.1' } })
  onTestFinished(() => server.stop())
  return { url: new URL(url).origin }
}

async function through<Server extends { url: string }>(
  start: () => Promise<Server>,
  graphql: object = OPTIONS,
) {
  const server = await start()
  const worker = await gatewayTo(server.url, {
    graphql,
    compress: {},
    cache: { defaultTtl: '1m' },
  })
  return { ...server, worker, uri: `${worker.url}/graphql` }
}

function clientOf(...links: ApolloLink[]) {
  const client = new ApolloClient({ link: ApolloLink.from(links), cache: new InMemoryCache() })
  return async (query: string) =>
    (await client.query({ query: gql(query), fetchPolicy: 'no-cache' })).data
}

const ME = 'query Me { me { name } }'
const ADA = { me: { name: 'Ada' } }
const sha256 = (text: string): string => hash('sha256', text)

describe.each([
  ['Yoga', startYoga],
  ['Apollo Server', startApollo],
])('%s', (_name, start) => {
  test('Apollo Client gets results, and shows refusals as GraphQL errors', async () => {
    const { uri, worker } = await through(start)
    const query = clientOf(new HttpLink({ uri }))
    expect(await query(ME)).toMatchObject(ADA)
    await expect(query('query Broken { broken }')).rejects.toBeInstanceOf(CombinedGraphQLErrors)
    const refusal: unknown = await query('{ me { email } }').catch((error: unknown) => error)
    expect(refusal).toBeInstanceOf(CombinedGraphQLErrors)
    expect(refusal).toMatchObject({
      message: 'the field User.email is not allowed',
      errors: [{ extensions: { code: 'GRAPHQL_FORBIDDEN' } }],
    })
    await expect
      .poll(() => worker.records())
      .toMatchObject([
        { graphqlOperation: 'query Me', graphqlErrors: 0 },
        { graphqlOperation: 'query Broken', graphqlErrors: 1, status: 200 },
        { status: 400 },
      ])
  })

  test('batches and introspection work', async () => {
    const { uri, worker } = await through(start)
    const query = clientOf(new BatchHttpLink({ uri }))
    expect(await Promise.all([query(ME), query('{ me { name } }')])).toMatchObject([ADA, ADA])
    await expect.poll(() => worker.records()).toMatchObject([{ graphqlOperation: 'batch' }])
    const response = await fetch(uri, {
      method: 'POST',
      headers: JSON_TYPE,
      body: JSON.stringify({ query: getIntrospectionQuery() }),
    })
    expect(buildClientSchema(JSON.parse(await response.text()).data).getType('User')).toBeDefined()
  })

  test('a server without persisted queries runs those of the list', async () => {
    const { uri } = await through(start, { persistedQueries: { me: ME } })
    const response = await fetch(`${uri}?documentId=me`, { headers: JSON_TYPE })
    expect(await response.json()).toEqual({ data: ADA })
  })
})

test('Apollo Client registers an automatic persisted query, and then sends only its hash', async () => {
  const { uri, worker } = await through(startApollo)
  const query = clientOf(
    new PersistedQueryLink({ sha256, useGETForHashedQueries: true }),
    new HttpLink({ uri, headers: { 'apollo-require-preflight': '1' } }),
  )
  expect([await query(ME), await query(ME)]).toMatchObject([ADA, ADA])
  await expect
    .poll(() => worker.records())
    .toMatchObject([
      { method: 'GET', code: 'PERSISTED_QUERY_NOT_FOUND' },
      { method: 'POST', status: 200 },
      { method: 'GET', status: 200, graphqlOperation: 'query Me' },
    ])
})

test('Yoga gets uploads, and its console is not cached as the result of a query', async () => {
  const { uri } = await through(startYoga)
  const response = await fetch(
    uri,
    upload({ query: 'mutation($file: File) { read(file: $file) }', variables: { file: null } }),
  )
  expect(await response.json()).toEqual({ data: { read: 'hello' } })
  const url = `${uri}?query=${encodeURIComponent(ME)}`
  expect(await (await fetch(url, { headers: { accept: 'text/html' } })).text()).toContain(
    'GraphiQL',
  )
  expect(await (await fetch(url)).json()).toEqual({ data: ADA })
})

test('Apollo Client registers persisted queries in a batch, and shows the refusal of a batch', async () => {
  const { uri } = await through(startApollo)
  const query = clientOf(new PersistedQueryLink({ sha256 }), new BatchHttpLink({ uri }))
  expect(await Promise.all([query(ME), query('{ me { name } }')])).toMatchObject([ADA, ADA])
  const refused = { reason: { errors: [{ extensions: { code: 'GRAPHQL_FORBIDDEN' } }] } }
  const results = await Promise.allSettled([query(ME), query('{ me { email } }')])
  expect(results[1]).toMatchObject(refused)
})

test('Yoga streams a subscription as events', async () => {
  const { proceed, uri } = await through(startYoga)
  const headers = { ...JSON_TYPE, accept: 'text/event-stream' }
  const response = await fetch(uri, {
    method: 'POST',
    headers,
    body: '{"query":"subscription { count }"}',
  })
  let received = ''
  for await (const bytes of response.body ?? []) {
    received += Buffer.from(bytes).toString()
    if (received.includes('"count":1')) proceed()
  }
  expect(received).toContain('"count":2')
})

test('Apollo Client gets the first part of @defer before Yoga has the second', async () => {
  const { proceed, uri } = await through(startYoga)
  const client = new ApolloClient({
    link: new HttpLink({ uri }),
    cache: new InMemoryCache(),
    incrementalHandler: new Defer20220824Handler(),
  })
  let latest: unknown
  const watching = client
    .watchQuery({ query: gql('{ me { name } ... @defer { late } }') })
    .subscribe(({ data }) => (latest = data))
  onTestFinished(() => watching.unsubscribe())
  await expect.poll(() => latest).toMatchObject(ADA)
  proceed()
  await expect.poll(() => latest).toMatchObject({ ...ADA, late: 'here' })
})

test('graphql-ws gets an error for a refused subscription, and its other one continues', async () => {
  const { proceed, uri } = await through(startYoga)
  const client = createClient({
    url: uri.replace('http', 'ws'),
    webSocketImpl: WebSocket,
    retryAttempts: 0,
  })
  onTestFinished(() => client.dispose())
  const counts = client.iterate({ query: 'subscription { count }' })
  expect((await counts.next()).value).toEqual({ data: { count: 1 } })
  await expect(client.iterate({ query: 'subscription { secret }' }).next()).rejects.toMatchObject([
    { extensions: { code: 'GRAPHQL_FORBIDDEN' } },
  ])
  proceed()
  expect((await counts.next()).value).toEqual({ data: { count: 2 } })
})

test.for([
  ['Yoga', startYoga],
  ['Apollo Server', startApollo],
] as const)('the records of %s show whose fault a response without data is', async ([, start]) => {
  const { uri, worker } = await through(start, {})
  const queries = [ME, '{ broken }', '{ required }', '{ unknown }', 'query ($a: Int!) { late }']
  for (const query of queries) {
    const body = JSON.stringify({ query })
    await (await fetch(uri, { method: 'POST', headers: JSON_TYPE, body })).text()
  }
  await expect
    .poll(() => worker.records().map(({ outcome }) => outcome))
    .toEqual(['ok', 'ok', 'failed', 'refused', 'refused'])
})
