/**
 * Selects the columns of a table. The user's choice comes first. Other optional columns are shown if they have values and fit.
 * @template {{ title: string, width?: string, rank?: number, isEmpty?: boolean }} Column
 * @param {Column[]} columns those without a rank are always shown; widths are in rem
 * @param {Record<string, boolean | undefined>} choices by title
 * @param {number} available the width in rem
 */
export function visibleColumns(columns, choices, available) {
  const widthOf = (/** @type {Column} */ column) => parseFloat(column.width ?? '0')
  const shown = new Set(columns.filter(({ title, rank }) => rank === undefined || choices[title]))
  let rest = [...shown].reduce((rest, column) => rest - widthOf(column), available)
  const optional = columns.filter(column => !shown.has(column) && !column.isEmpty && choices[column.title] === undefined)
  for (const column of optional.sort((a, b) => Number(a.rank) - Number(b.rank))) {
    if (widthOf(column) > rest) continue
    shown.add(column)
    rest -= widthOf(column)
  }
  return columns.filter(column => shown.has(column))
}
