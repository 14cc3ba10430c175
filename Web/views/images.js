import { createMachine } from '../actions/cluster.js'
import { addImage, removeImage } from '../actions/images.js'
import { Page } from '../frame/page.js'
import { h } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { table } from '../parts/table.js'
import { VMLink, vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { useImages } from '../state/images.js'
import { refusal } from '../state/session.js'
import { useCluster, useStore } from '../state/store.js'
import { shownName } from '../words/names.js'
import { bytes } from '../words/numbers.js'

/** The image library. */
export function ImagesPage() {
  const session = useStore(state => state.session)
  const add = addImage(session)
  return h(Page, { title: 'Images', shell: 'apus image list', actions: [[add, createMachine(useCluster(), session)]] },
    h(Heading, { title: 'Images', note: 'ISO files for CD-ROM drives, and source images for new disks.' },
      !add.reason && h('a.button.is-primary', { href: add.to }, 'Upload an ISO file…')),
    h(ImageTable, { mayRemove: !refusal(session, 'administrator') }))
}

/** @param {{ mayRemove: boolean }} props */
function ImageTable({ mayRemove }) {
  const { answer: images, problem } = useImages()
  /** @param {ImageStatus} image */
  const record = image => ({
    Name: shownName(image), Identifier: image.name, 'Size (bytes)': image.byteCount, 'Allocated (bytes)': image.allocatedByteCount,
    Sparse: Boolean(image.isSparse), Volume: image.volume, 'Attached to': image.usedBy.map(vmLabel).join(', '), Added: image.addedAt, 'SHA-256': image.digest,
  })
  return !images ? h('p.quiet', linked(problem) ?? 'Loading…') : images.length === 0 ? h('p.quiet', 'No images.')
    : table({ name: 'images', className: 'stacked', rows: images, record },
      heads({ Name: '', Size: 'number', Allocated: 'number', Volume: '', 'Attached to': '', 'SHA-256': '', '': '' }),
      h('tbody', images.map(image => h(ImageRow, { key: image.name, image, mayRemove }))))
}

/** @param {{ image: ImageStatus, mayRemove: boolean }} props */
const ImageRow = ({ image, image: { byteCount, allocatedByteCount, isSparse, volume, usedBy, digest, note }, mayRemove }) => h('tr',
  h('th.wrap', { scope: 'row' }, h('bdi', shownName(image)), h('p.small.quiet', note ?? (isSparse && 'Sparse: only a source for new disks'))),
  h('td.number', { 'data-title': 'Size' }, bytes(byteCount)),
  h('td.number', { 'data-title': 'Allocated' }, bytes(allocatedByteCount ?? byteCount)),
  h('td', { 'data-title': 'Volume' }, h('a', { href: pageOf('storage', volume) }, volume)),
  h('td', { 'data-title': 'Attached to' }, usedBy.map((name, index) => [index > 0 && ', ', h(VMLink, { key: name, name })])),
  h('td', { 'data-title': 'SHA-256' }, digest && h('details.digest', h('summary', h('code', digest.slice(0, 12))), h('code', digest))),
  h('td.number', mayRemove && digest && usedBy.length === 0 && h('button.button.is-slim', {
    'aria-label': `Remove the image ${shownName(image)}…`, onClick: () => removeImage(image),
  }, 'Remove…')))
