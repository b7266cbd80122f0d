// Definitions for the tests of the catalog.

/** An API that serves a portal at /portal/. */
export function portalApi(options: object = {}) {
  const mail = { url: 'http://127.0.0.1:9/', from: 'api@example.com' }
  const plans = ['free', 'maps-only', { name: 'staff', access: 'hidden' }]
  const portal = { title: 'Example APIs', plans, mail, ...options }
  return {
    kind: 'Api',
    name: 'portal',
    spec: { routes: [{ path: '/portal/' }], plugins: { portal } },
  }
}

export const PLANS = [
  { kind: 'Plan', name: 'free', spec: { access: [{ api: 'pets' }] } },
  { kind: 'Plan', name: 'maps-only', spec: { access: [{ api: 'maps' }] } },
  { kind: 'Plan', name: 'staff', spec: {} },
]

/** The API that `petstore()` describes. Its public prefix differs from that of its target. */
export function petsApi(upstream: string, more: object = {}) {
  const routes = [{ path: '/animals/', rewrite: { prefix: '/' } }]
  const plugins = { 'key-auth': { header: 'X-Token' } }
  return { kind: 'Api', name: 'pets', spec: { routes, upstream, plugins, ...more } }
}

/** An OpenAPI document as a team writes it for its own service. */
export function petstore(description: string) {
  const servers = [{ url: 'http://pets.internal:9000/v1' }]
  const content = { 'application/json': { schema: { $ref: '#/components/schemas/Pet' } } }
  const links = { self: { operationId: 'getPet', server: servers[0] } }
  const responses = { 200: { description: 'The pet.', content, links } }
  const id = {
    name: 'id',
    in: 'path',
    required: true,
    description: 'The number on its tag.',
    schema: { type: 'string' },
  }
  const get = {
    operationId: 'getPet',
    summary: 'Get a pet',
    description: 'Finds **one** pet.',
    parameters: [id],
    servers,
    responses,
  }
  const post = {
    summary: 'Add a pet',
    requestBody: { content },
    security: [{ mesh: [] }],
    responses: { 201: { description: 'Added.' } },
  }
  const name = { type: ['string', 'null'], description: 'What it answers to.' }
  return {
    openapi: '3.1.0',
    info: { title: 'Pets', version: '1', description },
    servers,
    paths: { '/pets/{id}': { servers, get }, '/pets': { post } },
    components: {
      schemas: { Pet: { type: 'object', properties: { name } } },
      securitySchemes: { mesh: { type: 'apiKey', in: 'header', name: 'X-Mesh' } },
    },
  }
}
