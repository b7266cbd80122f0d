import { defineExtension } from '#shared/registry/extension.ts'

/** The cookie of a session has this name, followed by a part of the cluster's id. */
export const COOKIE_PREFIX = 'raftway-console-'

/** Serves the web console and the documentation on the API port, with sessions, OpenID logins and live updates. */
export const webConsole = defineExtension({
  name: 'console',
  nodeOptions: async () => (await import('./options.ts')).CONSOLE_OPTIONS,
  node: () => import('./node.ts'),
  // Browsers send cookies to every port of a host, so a gateway gets this one if it shares a host name with a node.
  cookies: { [`${COOKIE_PREFIX}*`]: { description: 'The session of an operator.' } },
})
