import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'graphql',
  group: 'Limits',
  summary: 'Limits the depth and cost of GraphQL queries, and controls who may query what.',
  codes: ['BODY_TOO_LARGE'],
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  errors: {
    GRAPHQL_BAD_REQUEST: {
      status: 400,
      message: 'the request is not a GraphQL request that the gateway can check',
    },
    GRAPHQL_PARSE_FAILED: { status: 400, message: 'the query is not well-formed' },
    GRAPHQL_LIMIT_EXCEEDED: { status: 400, message: 'the query exceeds a limit' },
    GRAPHQL_FORBIDDEN: { status: 400, message: 'the caller may not run this query' },
    PERSISTED_QUERY_NOT_FOUND: { status: 400, message: 'PersistedQueryNotFound' },
    PERSISTED_QUERY_NOT_IN_LIST: {
      status: 400,
      message: 'the query is not in the list of persisted queries',
    },
  },
  fields: {
    graphqlOperation: {
      type: 'text',
      title: 'GraphQL operation',
      description:
        'the type and name of a GraphQL operation, such as `query Orders`, or `batch`; else null',
    },
    graphqlCost: {
      type: 'count',
      title: 'Query cost',
      totalWhere: 'graphqlOperation',
      description: 'the cost of the GraphQL operations that passed the checks of `graphql`; else 0',
    },
    graphqlErrors: {
      type: 'count',
      title: 'GraphQL errors',
      totalWhere: 'graphqlOperation',
      description: 'the number of GraphQL errors in a response with status 200; else 0',
    },
  },
  metrics: {
    errors: {
      type: 'counter',
      name: 'graphql_error_responses_total',
      help: 'Responses with status 200 that contain GraphQL errors.',
    },
  },
  definition: {
    restrictions: () =>
      [
        'allowedFields',
        'deniedFields',
        'deniedFields.*',
        'introspection=false',
        'operationNames',
        'operations',
        'persistedQueries',
      ]
        .flatMap((path) => [path, `rules.*.${path}`])
        .concat('rules', 'rules.*', 'rules.*.consumers', 'rules.*.plans', 'rules.*.roles'),
    formats: { schema: 'text' },
    units: ['query-cost'],
    notInDefaults:
      'is for APIs and routes: in Defaults, it would reject the requests of all other APIs',
  },
})
