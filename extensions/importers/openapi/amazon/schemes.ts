import type { Scheme } from '../checks.ts'
import { schemeAt, type ApiDocument } from '../document.ts'
import { listOf, membersOf, textOf } from '../servers.ts'

/** Returns what a security scheme required at Amazon's API Gateway. */
export function amazonScheme(document: ApiDocument, name: string): Scheme {
  const { scheme, place } = schemeAt(document, name)
  const authorizer = membersOf(scheme['x-amazon-apigateway-authorizer'])
  if (textOf(authorizer['type']).toLowerCase() === 'jwt') {
    const { issuer, audience } = membersOf(authorizer['jwtConfiguration'])
    const audiences = listOf(audience).map(String)
    const source = textOf(authorizer['identitySource']).toLowerCase()
    const isUsual = source === '' || source === '$request.header.authorization'
    if (typeof issuer === 'string' && audiences.length > 0 && isUsual) {
      const jwks = `${issuer.replace(/\/$/, '')}/.well-known/jwks.json`
      return { type: 'token', token: { issuer, jwks, audiences, places: {} } }
    }
  }
  const isKey = scheme['type'] === 'apiKey' && textOf(scheme['name']).toLowerCase() === 'x-api-key'
  const isPlain = !Object.keys(scheme).some((field) => field.startsWith('x-amazon-'))
  if (isKey && isPlain) return { type: 'key', in: 'header', name: 'x-api-key' }
  return {
    type: 'unknown',
    place,
    text: 'callers were checked by a service that Raftway cannot query',
  }
}
