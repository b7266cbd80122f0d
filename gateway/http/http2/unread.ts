import { UnreadBytes } from './unread-bytes.ts'

/** Received bytes that wait for slow targets or clients, in all HTTP/2 connections of a worker together. */
const HTTP2_UNREAD_BYTES_MAX = 128 * 1024 * 1024

/** The bound for the unread bytes of all HTTP/2 connections of this thread, with clients and with targets. */
export const UNREAD = new UnreadBytes(HTTP2_UNREAD_BYTES_MAX)
