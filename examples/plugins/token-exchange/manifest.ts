import type { PluginManifest } from 'raftway/plugin'

export const manifest = {
  errors: {
    TOKEN_NOT_SWAPPED: { status: 401, message: 'the login server does not take this token' },
    LOGIN_SERVER_AWAY: { status: 503, message: 'the login server gives no response' },
  },
} as const satisfies PluginManifest
