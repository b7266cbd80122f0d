import type * as Http from 'node:http'

/**
 * The module node:http for all code that needs it at run time. An `import` would read all its exports. One of them
 * loads a WebSocket client: 14 MB in the process, and 5 MB more in each thread.
 */
export const http: typeof Http = process.getBuiltinModule('node:http')
