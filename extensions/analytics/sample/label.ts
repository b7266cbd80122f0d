/** The `gateway` of generated records. It is not a valid name, so no gateway can send such records. */
export const SAMPLE_GATEWAY = 'sample history'

/** The label of a view that begins before `sampleUntil`. `formatTime` formats an ISO time. */
export function describeSample(
  sampleUntil: string,
  formatTime: (time: string) => string = String,
): string {
  return `Traffic before ${formatTime(sampleUntil)} includes the demo's generated sample history.`
}
