/** Returns a test for Content-Type values. Patterns are media types in which `*` matches any text, such as `text/*`. */
export function typeMatcher(patterns: readonly string[]): (contentType: string) => boolean {
  const sources = patterns.map((pattern) =>
    pattern
      .split('*')
      .map((text) => RegExp.escape(text))
      .join('[^/;]*'),
  )
  const expression = new RegExp(`^(?:${sources.join('|')})\\s*(?:;|$)`, 'i')
  return (contentType) => expression.test(contentType)
}

/** Whether a Content-Type or Accept value begins with a type whose body streams for as long as the client is connected. */
export function isStreamType(type: string | undefined): boolean {
  return type !== undefined && /^(?:text\/event-stream|multipart\/x-mixed-replace)\b/i.test(type)
}
