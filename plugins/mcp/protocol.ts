import type { PluginManifest } from '#shared/plugins/manifest.ts'

/** What `mcp: true` means for an Upstream. */
export const manifest = {
  protocol: {
    description:
      'The targets are MCP servers (Model Context Protocol). Sessions stay with their target, calls that change nothing are sent ' +
      'again after a failure, and streams stay open. Also sets `hostHeader: target`, unless it is set. Default false.',
    sessionHeader: 'mcp-session-id',
    defaults: {
      // Some servers send the first byte of a long call after 30 s.
      firstByteMs: 60_000,
      hostHeader: 'target',
      // For read-only calls. A client that gets a single 503 while connecting permanently falls back to an old version.
      retries: { attempts: 3, statuses: [502, 503], backoff: { baseMs: 100 } },
    },
  },
} satisfies PluginManifest
