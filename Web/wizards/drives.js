import { h } from '../parts/element.js'
import { useImages } from '../state/images.js'
import { driveName } from '../words/machine-fields.js'
import { Rows } from './rows.js'

/** @typedef {import('../state/machine-change.js').DriveForm} Drive */

const mostDrives = 3

/**
 * CD-ROM drives, and what is in them.
 * @param {{ drives: Drive[], set: (drives: Drive[]) => void }} props
 */
export function Drives({ drives, set }) {
  const { answer: images = [] } = useImages()
  const whole = images.filter(image => image.digest).map(image => image.name)
  return h(Rows, {
    rows: drives, set, most: mostDrives, word: 'Add CD-ROM drive', another: { image: '' },
    cells: (/** @type {Drive} */ { image }, /** @type {(part: Partial<Drive>) => void} */ change, /** @type {number} */ index) =>
      h('select.input', { 'aria-label': driveName(index), value: image, onChange: event => change({ image: event.target.value }) },
        h('option', { value: '' }, 'Empty'),
        [...new Set([...whole, ...drives.map(drive => drive.image).filter(Boolean)])].map(name => h('option', { key: name }, name))),
  })
}
