import { createMachine } from '../actions/cluster.js'
import { addImage, removeImage } from '../actions/images.js'
import { Page } from '../frame/page.js'
import { h } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { pageOf } from '../state/address.js'
import { useImages } from '../state/images.js'
import { refusal } from '../state/session.js'
import { useCluster, useStore } from '../state/store.js'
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

/**
 * The image library as a section of the Storage page.
 * @param {{ mayRemove: boolean }} props
 */
export const Images = ({ mayRemove }) => h('section',
  h('h2.subhead', 'Images', h('span.quiet', 'Used as CD-ROM media or as the source of new disks.')), h(ImageTable, { mayRemove }))

/** @param {{ mayRemove: boolean }} props */
function ImageTable({ mayRemove }) {
  const { answer: images, problem } = useImages()
  return !images ? h('p.quiet', linked(problem) ?? 'Loading…') : images.length === 0 ? h('p.quiet', 'No images.') : h('table',
    heads({ Name: '', Size: 'number', Volume: '', 'Attached to': '', 'SHA-256': 'less', '': '' }),
    h('tbody', images.map(image => h(ImageRow, { key: image.name, image, mayRemove }))))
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
