/**
 * The plugins for a path whose protection could not be converted. It responds with 503 until an operator reviews it, so that no
 * broader route receives its requests.
 */
export function refusal(lost: string): { readonly reply: object } {
  return {
    reply: {
      status: 503,
      headers: { 'Content-Type': 'text/plain' },
      body: `Not available: ${lost} did not carry over from the old gateway.\n`,
    },
  }
}
