import type { ImportSource } from './source.ts'

/** The gateways and formats that `raftway import` reads. Each loads on demand. */
export const SOURCES: Readonly<Record<string, SourceEntry>> = {
  'api-umbrella': {
    files: /\.(ya?ml|json)$/i,
    load: async () => (await import('./api-umbrella/import.ts')).importApiUmbrella,
  },
  tyk: {
    files: /(?:\.json|(?:^|\/)tyk[^/]*\.conf)$/i,
    load: async () => (await import('./tyk/import.ts')).importTyk,
  },
  openapi: {
    files: /\.(ya?ml|json)$/i,
    load: async () => (await import('./openapi/import.ts')).importOpenapi,
  },
  kong: {
    files: /\.(ya?ml|json)$/i,
    load: async () => (await import('./kong/import.ts')).importKong,
  },
  nginx: {
    files: /\.conf(?:\.template)?$/i,
    load: async () => (await import('./nginx/import.ts')).importNginx,
  },
}

type SourceEntry = {
  /** Names of files that are read if PATH is a folder. */
  readonly files: RegExp
  readonly load: () => Promise<ImportSource>
}
