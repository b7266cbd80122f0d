import { errorReply, withIssues, type Reply } from '../../gateway/plugin.ts'
import type { Issue } from '../../shared/errors.ts'

/** Returns 400 REQUEST_INVALID with at least one issue. The message has the first one, for forms without a list. */
export function invalidReply(issues: readonly Issue[]): Reply {
  const [{ path, message } = { path: '', message: '' }] = issues
  const more = issues.length > 1 ? ` (and ${issues.length - 1} more)` : ''
  const reply = errorReply('REQUEST_INVALID', { issue: `${path} ${message}${more}` })
  return withIssues(reply, issues)
}
