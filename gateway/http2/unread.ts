import { UnreadBytes } from '../../shared/http2/unread-bytes.ts'
import { HTTP2_UNREAD_BYTES_MAX } from '../../shared/limits/limits.ts'

/** The bound for the unread bytes of all HTTP/2 connections of this thread, with clients and with targets. */
export const UNREAD = new UnreadBytes(HTTP2_UNREAD_BYTES_MAX)
