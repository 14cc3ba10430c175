import { reasonOf } from '../state/calls.js'
import { csvFileName, csvText } from '../state/csv.js'
import { current } from '../state/store.js'
import { h, together, useState } from './element.js'
import { saveFile } from './save-file.js'

/**
 * @template Row
 * @typedef {object} Export
 * @property {string} name the name of the list, such as "backup plans"
 * @property {Row[] | (() => Promise<Row[]>)} rows all rows that match the filter, or a function that loads them
 * @property {(row: Row) => import('../state/csv.js').CSVRecord} record the unformatted values of a row: bytes, ISO times and numbers
 */

/**
 * Saves a list as a CSV file.
 * @template Row
 * @param {Export<Row>} props
 */
function ExportButton({ name, rows, record }) {
  const [isBusy, setBusy] = useState(false)
  const [problem, setProblem] = useState('')
  const save = async () => {
    setProblem('')
    setBusy(true)
    try {
      const all = Array.isArray(rows) ? rows : await rows()
      saveFile(csvFileName(current().session?.cluster, name), csvText(all.map(row => record(row))), 'text/csv;charset=utf-8')
    } catch (error) {
      setProblem(`The export failed. ${reasonOf(error)}`)
    }
    setBusy(false)
  }
  return h('span.export',
    problem && h('span.bad', { role: 'alert' }, problem),
    h('button', {
      type: 'button', onClick: save, disabled: isBusy || (Array.isArray(rows) && rows.length === 0), 'aria-label': `Export CSV: ${name}`,
    }, isBusy ? 'Exporting…' : 'Export CSV'))
}

/**
 * The *Export CSV* button alone, for a toolbar or the footer of a `Grid`.
 * @template Row
 * @param {Export<Row>} list
 */
export const exportButton = list => h(/** @type {Component<Export<Row>>} */ (ExportButton), list)

/**
 * A table with an *Export CSV* button below it.
 * @template Row
 * @param {Export<Row> & { className?: string }} list className: the classes of the table
 * @param {ReactNode[]} children the head and the body of the table
 */
export const table = ({ className, ...list }, ...children) =>
  together(h('table', { className }, ...children), h('div.table-end', exportButton(list)))
