import type { ConsoleExtension } from '#extensions/console/web/shell/extensions.tsx'

/** What importers add to the console. */
export const extension: ConsoleExtension = {
  apiSources: [
    {
      path: 'openapi',
      title: 'From an OpenAPI file',
      load: async () => (await import('./openapi-import.tsx')).OpenApiImport,
    },
  ],
}
