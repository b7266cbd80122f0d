import { catalog } from '#shared/registry/catalog.ts'

/** The plugin for API keys, in helpers that serve tests with and without the test plugins. */
export const KEY_AUTH = catalog().plugins.has('test-key') ? 'test-key' : 'key-auth'
