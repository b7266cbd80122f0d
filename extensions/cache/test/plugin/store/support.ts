/** Makes all workers see a table full of small stored files. */
export function fillTable(table: SharedArrayBuffer): void {
  const places = table.byteLength / 24
  new Float64Array(table, 0, places).fill(48)
  const numbers = new Int32Array(table, 16 * places, places)
  for (let at = 0; at < places; at++) numbers[at] = at + places
  new Int32Array(table, 20 * places, places).fill(-1)
}
