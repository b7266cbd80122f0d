/** A node fills its first log file with zeros when it starts. */
export const SMALL_SEGMENTS = { logSegmentBytes: 256 * 1024 }
