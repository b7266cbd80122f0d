import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'NOT_FOUND.mcp-session': 'the session is unknown: start a new one',
  'BAD_REQUEST.mcp-message':
    'the body must be an unambiguous MCP message, sent as application/json',
  'BAD_REQUEST.mcp-method': 'Mcp-Method or Mcp-Name differs from the body',
  'ACCESS_DENIED.tool': 'the caller may not call this tool',
})
