import { h, together } from '../parts/element.js'

/**
 * Rows that are added, changed and removed.
 * @template T
 * @param {{
 *   rows: T[], set: (rows: T[]) => void, most: number, word: string, another: T,
 *   cells: (row: T, change: (part: Partial<T>) => void, index: number) => ReactNode
 * }} props another: what a new one begins with
 */
export const Rows = ({ rows, set, most, word, another, cells }) => together(
  rows.map((row, index) => h('p.row', { key: index },
    cells(row, part => set(rows.map((other, at) => at === index ? { ...other, ...part } : other)), index),
    h('button.button.is-slim', { onClick: () => set(rows.filter(other => other !== row)) }, 'Remove'))),
  rows.length < most && h('p', h('button.button.is-slim', { onClick: () => set([...rows, another]) }, word)))
