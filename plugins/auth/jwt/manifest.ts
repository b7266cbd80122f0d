import type { JwtOptions } from './options.ts'
import type { NamedSecret, PluginManifest } from '#shared/plugins/manifest.ts'
import { keptHeaders } from '../tokens/kept-headers.ts'
import { plansOfScopes } from '../tokens/scope-plans.ts'

/** The definition rules of the plugin `jwt`. */
export const manifest = {
  definition: {
    targets: ({ keys, issuers = [] }: JwtOptions) =>
      keys?.flatMap((key, at) => {
        if ('pem' in key || 'jwk' in key || 'secret' in key) return []
        const field = key.jwks === undefined ? 'issuer' : 'jwks'
        return { path: `keys.${at}.${field}`, url: key[field] }
      }) ?? issuers.map((url, at) => ({ path: `issuers.${at}`, url })),
    identityHeaders: keptHeaders,
    assignsPlans: plansOfScopes,
    secrets: ({ keys = [] }: JwtOptions): readonly NamedSecret[] => {
      const all: readonly (Partial<Record<'secret' | 'jwks' | 'issuer', string | undefined>> & {
        token?: { secret: string } | undefined
      })[] = keys
      return [
        ...all.map(({ issuer, jwks, token }, at) => ({
          path: `keys.${at}.token`,
          secret: token?.secret,
          signsLogins: true as const,
          sentTo: {
            path: `keys.${at}.${jwks === undefined ? 'issuer' : 'jwks'}`,
            url: jwks ?? issuer,
          },
        })),
        ...all.map(({ secret }, at) => ({
          path: `keys.${at}`,
          secret,
          signsLogins: true as const,
        })),
      ]
    },
  },
} as const satisfies PluginManifest
