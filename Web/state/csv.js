// CSV files as in RFC 4180, for spreadsheets and scripts.

/** @typedef {string | number | boolean | Date | string[] | null | undefined} CSVValue */
/** @typedef {Record<string, CSVValue>} CSVRecord the cells of a row, by column title */

/** Excel reads a file as UTF-8 only if it starts with a byte order mark. */
const byteOrderMark = '\uFEFF'

/**
 * The positions at which a spreadsheet could start a formula. In many locales, Excel splits lines at semicolons and then ignores
 * our quotes, so a cell can also start after a semicolon, a tab or a line break. Some versions accept the full-width characters.
 */
const formulaStart = /(?<=^|[;\t\r\n])(?=[\s\p{Cc}\p{Cf}"]*[=+\-@＝＋－＠])/gu

/** @param {CSVValue} value */
function cell(value) {
  if (value === undefined || value === null) return ''
  if (typeof value === 'number') return Number.isFinite(value) ? String(value) : ''
  if (typeof value === 'boolean') return String(value)
  if (value instanceof Date) return value.toISOString()
  const text = (Array.isArray(value) ? value.join(', ') : value).replace(formulaStart, "'")
  return text && `"${text.replaceAll('"', '""')}"`
}

/**
 * Returns a CSV file with a header line and one line for each record. Text that could be a formula gets a leading apostrophe.
 * @param {CSVRecord[]} records
 */
export function csvText(records) {
  const titles = [...new Set(records.flatMap(Object.keys))]
  const rows = [titles, ...records.map(record => titles.map(title => record[title]))]
  return byteOrderMark + rows.map(row => `${row.map(cell).join(',')}\r\n`).join('')
}

/**
 * Returns a file name such as `prod-backup-plans-2027-01-10.csv`, with the local date.
 * @param {string | undefined} cluster
 * @param {string} list
 */
export function csvFileName(cluster, list, now = new Date()) {
  const date = new Date(now.getTime() - now.getTimezoneOffset() * 60_000).toISOString().slice(0, 10)
  return `${[cluster, list, date].filter(Boolean).join(' ').toLowerCase().replace(/[^\p{L}\p{N}]+/gu, '-')}.csv`
}
