import { h, together } from '../parts/element.js'
import { vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { imageOf, pieces } from '../state/disks.js'
import { bytes, counted } from '../words/numbers.js'

const ruler = [0, .25, .5, .75, 1]

/**
 * A volume from its first block to its last.
 * @param {{ disk: SharedDiskStatus }} props
 */
export const ExtentMap = ({ disk }) => together(
  h('div.extents', gathered(pieces(disk), disk.byteCount).map(piece => h(Piece, { key: piece.byteOffset, piece }))),
  h('p.ruler', ruler.map(part => h('span', { key: part }, bytes(disk.byteCount * part)))))

/** Of a volume. Neighbours with less could not be told apart, and are drawn as one. */
const smallestPart = 1 / 150

/** @typedef {import('../state/disks.js').Piece & { disks: number, isSmall: boolean }} DrawnPiece disks: how many of machines it stands for */

/** @param {import('../state/disks.js').Piece[]} all @param {number} whole */
function gathered(all, whole) {
  /** @type {DrawnPiece[]} */
  const drawn = []
  for (const piece of all) {
    const isSmall = piece.byteCount < whole * smallestPart
    const disks = piece.name ? 1 : 0
    const last = drawn[drawn.length - 1]
    if (!isSmall || !last?.isSmall) drawn.push({ ...piece, disks, isSmall })
    else drawn[drawn.length - 1] = { ...last, name: last.name ?? piece.name, byteCount: last.byteCount + piece.byteCount, disks: last.disks + disks }
  }
  return drawn
}

/**
 * A disk of a machine, several small ones, or free room.
 * @param {{ piece: DrawnPiece }} props
 */
function Piece({ piece: { name, byteCount, disks, isDeleted } }) {
  const size = bytes(byteCount)
  const style = { '--part': byteCount / 2 ** 30 }
  if (disks > 1) {
    const title = `${counted(disks, 'small disk')}, ${size}`
    return h('a', { href: pageOf('machines'), style, title, 'aria-label': title }, h('span', counted(disks, 'disk'), h('small', size)))
  }
  if (!name) return h('i', { style, title: `free, ${size}` }, h('span', `${size} free`))
  const image = imageOf(name)
  const [machine] = name.split('/')
  // Another VM can have the name by now.
  if (isDeleted) return h('i', { style, title: `${name} (deleted), ${size}` }, h('span', `${machine} (deleted)`))
  const title = image ? `image ${image}, ${size}` : `${vmLabel(machine)}${name.slice(machine.length)}, ${size}`
  return h('a', { href: image ? pageOf('images') : pageOf('machines', machine), style, title, 'aria-label': title }, h('span', image ?? vmLabel(machine), h('small', size)))
}
