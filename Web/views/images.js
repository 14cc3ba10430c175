import { removeImage } from '../actions/images.js'
import { h } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { pageOf } from '../state/address.js'
import { useImages } from '../state/images.js'
import { bytes } from '../words/numbers.js'

/**
 * Disk images that the cluster keeps.
 * @param {{ mayRemove: boolean }} props
 */
export function Images({ mayRemove }) {
  const { answer: images, problem } = useImages()
  return h('section',
    h('h2.subhead', 'Images', h('span.quiet', 'Used as CD-ROM media or as the source of new disks.')),
    !images ? h('p.quiet', problem ?? 'Loading…') : images.length === 0 ? h('p.quiet', 'No images.') : h('table',
      heads({ Name: '', Size: 'number', Volume: '', 'Attached to': '', 'SHA-256': 'less', '': '' }),
      h('tbody', images.map(image => h(ImageRow, { key: image.name, image, mayRemove })))))
}

/** @param {{ image: ImageStatus, mayRemove: boolean }} props */
const ImageRow = ({ image: { name, byteCount, volume, usedBy, digest, note }, mayRemove }) => h('tr',
  h('th', { scope: 'row' }, name, note && h('small.quiet', h('br'), note)),
  h('td.number', bytes(byteCount)),
  h('td', volume),
  h('td', usedBy.map((machine, index) => [index > 0 && ', ', h('a', { key: machine, href: pageOf('machines', machine) }, machine)])),
  h('td.less', h('small', h('code', digest))),
  h('td.number', mayRemove && digest && usedBy.length === 0 && h('button.button.is-slim', {
    'aria-label': `Remove the image ${name}…`, onClick: () => removeImage(name),
  }, 'Remove…')))
