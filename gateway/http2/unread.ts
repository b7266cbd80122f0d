import { UnreadBytes } from '../../shared/http2/unread-bytes.ts'

export const UNREAD = new UnreadBytes(128 * 1024 * 1024)
