const DAYS = '(?:mon|tue|wed|thu|fri|sat|sun)'
const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec']
const TIME = String.raw`(\d\d):(\d\d):(\d\d)`
const CURRENT = new RegExp(String.raw`^${DAYS}, (\d\d) ([a-z]{3}) (\d{4}) ${TIME} gmt$`, 'i')
const RFC_850 = new RegExp(String.raw`^${DAYS}[a-z]*, (\d\d)-([a-z]{3})-(\d\d) ${TIME} gmt$`, 'i')
const ASCTIME = new RegExp(String.raw`^${DAYS} ([a-z]{3}) ([ \d]\d) ${TIME} (\d{4})$`, 'i')

/** Parses an HTTP date in any of its three formats (RFC 9110 5.6.7). Returns milliseconds since 1970, or null if it is invalid. */
export function parseDate(text: string): number | null {
  const current = CURRENT.exec(text) ?? RFC_850.exec(text)
  if (current !== null) {
    const [, day, month, year = '', ...time] = current
    // RFC 850 years have two digits. Choose a century that is not far in the future.
    const century = year.length === 4 ? 0 : Number(year) < 70 ? 2_000 : 1_900
    return moment([century + Number(year), month, day], time)
  }
  const asctime = ASCTIME.exec(text)
  if (asctime === null) return null
  const [, month, day, hours, minutes, seconds, year] = asctime
  return moment([Number(year), month, day], [hours, minutes, seconds])
}

function moment(
  [year, month = '', day]: readonly [number, string | undefined, string | undefined],
  [hours, minutes, seconds]: readonly (string | undefined)[],
): number | null {
  const at = MONTHS.indexOf(month.toLowerCase())
  if (at < 0) return null
  const [h, m, s] = [Number(hours), Number(minutes), Number(seconds)]
  const isTime = h < 24 && m < 60 && s <= 60
  const result = Date.UTC(year, at, Number(day), h, m, s)
  const isDay = new Date(Date.UTC(year, at, Number(day))).getUTCDate() === Number(day)
  return isTime && isDay ? result : null
}
