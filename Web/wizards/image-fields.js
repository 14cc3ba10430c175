import { h, together } from '../parts/element.js'
import { ChoiceField, TextField } from '../parts/fields.js'
import { useImages } from '../state/images.js'
import { bytes } from '../words/numbers.js'

/** @typedef {import('../state/machine-wish.js').MachineWish} MachineWish */

/** Full paths begin so, and names of images do not. */
const root = '/'

/**
 * What a new machine begins with.
 * @param {{ wish: MachineWish, set: (part: Partial<MachineWish>) => void }} props
 */
export function ImageFields({ wish: { image, cdrom, disks: [first] }, set }) {
  const images = (useImages().answer ?? []).filter(image => image.digest)
  const chosen = images.find(({ name }) => name === image)
  const isTooLarge = chosen && first && chosen.byteCount > first.size * 2 ** 30
  const options = images.map(({ name, byteCount }) => /** @type {[string, string]} */ ([name, `${name}, ${bytes(byteCount)}`]))
  return together(
    h(ChoiceField, {
      label: 'Source image', value: image.startsWith(root) ? root : image, set: image => set({ image }),
      hint: isTooLarge ? `Disk ${first.name} is too small for this image.` : undefined,
      options: [['', 'None (empty disk)'], ...options, [root, 'File on this node…']],
    }),
    image.startsWith(root) && h(TextField, {
      label: 'Image path', value: image, set: path => set({ image: root + path.replace(/^\/+/, '') }),
      hint: 'The absolute path of a disk image on the node that serves this page.',
    }),
    h(ChoiceField, {
      label: 'CD-ROM drive', value: cdrom, set: cdrom => set({ cdrom }),
      hint: cdrom && !image ? 'The VM boots from the CD-ROM until an operating system is installed on its first disk.' : undefined,
      options: [['', 'None'], ...options],
    }))
}
