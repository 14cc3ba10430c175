import { h, together, useId } from '../parts/element.js'
import { Bar } from '../parts/bar.js'
import { ChoiceField, TextField } from '../parts/fields.js'
import { fitsDrive } from '../state/images.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { uploadTitle } from '../state/upload.js'
import { shownName } from '../words/names.js'
import { bytes, percent } from '../words/numbers.js'

/** @typedef {import('../state/machine-wish.js').MachineWish} MachineWish */

/** Full paths begin so, and names of images do not. */
const root = '/'

/**
 * Selects or uploads the installation media or the source image of a new VM.
 * @param {{
 *   wish: MachineWish, set: (part: Partial<MachineWish>) => void, images: ImageStatus[], uploading?: File, upload: (file: File) => void
 * }} props images: the complete images of the library
 */
export function ImageFields({ wish: { image, cdrom }, set, images, uploading, upload }) {
  const optionOf = (/** @type {ImageStatus} */ image) => /** @type {[string, string]} */ ([image.name, `${shownName(image)}, ${bytes(image.byteCount)}`])
  return together(
    h(ChoiceField, {
      label: 'Installation media', value: cdrom, set: cdrom => set({ cdrom }), options: [['', 'None'], ...images.filter(fitsDrive).map(optionOf)],
    }),
    h(UploadField, { uploading, upload, hint: 'Adds the file to the image library and selects it. You can also upload a disk image.' }),
    h(ChoiceField, {
      label: 'Source image', value: image.startsWith(root) ? root : image, set: image => set({ image }),
      hint: 'Copies an installed system, such as a cloud image, to the first disk.',
      options: [['', 'None (empty disk)'], ...images.map(optionOf), [root, 'File on this node…']],
    }),
    image.startsWith(root) && h(TextField, {
      label: 'Image path', value: image, set: path => set({ image: root + path.replace(/^\/+/, '') }),
      hint: 'The absolute path of a disk image on the node that serves this page.',
    }))
}

/**
 * Selects a file for the image library, and shows the progress of its upload.
 * @param {{ uploading?: File, upload: (file: File) => void, hint: string }} props
 */
export function UploadField({ uploading, upload, hint }) {
  const id = useId()
  const denial = useStore(state => refusal(state.session, 'administrator'))
  return together(
    h('label', { htmlFor: id }, 'Upload an ISO file'),
    uploading ? h(UploadProgress, { file: uploading }) : h('div', h('input.file', {
      id, type: 'file', disabled: Boolean(denial), onChange: event => { if (event.target.files?.[0]) upload(event.target.files[0]) },
    })),
    h('p.hint', denial ?? hint))
}

/** @param {{ file: File }} props */
function UploadProgress({ file }) {
  const transfer = useStore(state => state.orders.find(({ title, problem }) => title === uploadTitle(file) && !problem))
  if (!transfer) return h('div', { role: 'status' }, 'Copying ', h('bdi', file.name), ' to the image library…')
  const { fraction = 0, step, cancel } = transfer
  return h('div',
    h('p.row', h('span', 'Uploading ', h('bdi', file.name), `: ${percent(fraction)} of ${bytes(file.size)}`),
      h('button.button.is-slim', { type: 'button', onClick: cancel }, 'Cancel upload')),
    h(Bar, { part: fraction, label: uploadTitle(file), isMoving: true, isWide: true }),
    step && h('p.quiet', step))
}
