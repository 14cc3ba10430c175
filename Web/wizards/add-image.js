import { h, together, useState } from '../parts/element.js'
import { Option, TextField } from '../parts/fields.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { useImages } from '../state/images.js'
import { order } from '../state/orders.js'
import { useStore } from '../state/store.js'
import { uploadImage } from '../state/upload.js'
import { imageNameOf, nameProblem } from '../words/names.js'
import { quoted } from '../words/shell.js'
import { VolumeField } from './volume-field.js'
import { Problem, ShellLine, Wizard } from './wizard.js'

/** @typedef {'here' | 'web' | 'node'} Source where the file is */

/** Puts a disk image onto a volume, for every node. */
export function AddImage() {
  const node = useStore(state => state.session?.node)
  const { answer: images = [] } = useImages()
  const [source, setSource] = useState(/** @type {Source} */ ('here'))
  const [file, setFile] = useState(/** @type {File | undefined} */ (undefined))
  const [path, setPath] = useState('')
  const [written, write] = useState(/** @type {string | undefined} */ (undefined))
  const [volume, setVolume] = useState('')
  const [refusal, setRefusal] = useState('')
  const place = source === 'here' ? file?.name ?? '' : path
  const name = written ?? imageNameOf(place.replace(/[?#].*/, ''))
  const problem = nameProblem(name, images)
  const add = () => {
    const [image, again] = [{ name, volume: volume || undefined }, pageOf('add-image')]
    const close = () => go(pageOf('images'))
    setRefusal('')
    if (source !== 'here') {
      return order(`Adding the image ${name}`, 'POST', route('images'), { ...image, path }, { again, refused: setRefusal, accepted: close })
    }
    // The upload continues on other pages.
    if (file) uploadImage(file, image, again)
    close()
  }
  /** @param {Source} choice @param {string} title @param {string} note */
  const option = (choice, title, note) =>
    h(Option, { name: 'source', isChosen: source === choice, choose: () => { setSource(choice); setPath('') }, note }, title)
  return h(Wizard, { title: 'Add image', cancel: pageOf('images'), steps: [{
    title: 'Source and name', word: 'Add image', next: add, isReady: starts[source].test(place) && Boolean(name) && !problem,
    show: () => together(
      h('p', 'Add installation media or a source image for new disks: ISO, raw, qcow2, VMDK, VHD, VHDX, VDI or QED, optionally compressed. '
        + 'The cluster keeps a copy on a volume. Unused parts of a disk image take no space.'),
      option('here', 'Upload from this computer', 'If the upload is interrupted, select the same file again to resume it.'),
      option('web', 'Download from URL', `${node} downloads the file.`),
      option('node', `File on ${node}`, 'A local file, or a file on a mounted share.'),
      h('div.fields.after',
        source === 'here' ? together(h('label', { htmlFor: 'file' }, 'File'), h('div',
          h('input', { id: 'file', type: 'file', onChange: event => setFile(event.target.files?.[0]) })))
          : h(TextField, {
            label: source === 'web' ? 'URL' : 'File', value: path, set: setPath,
            attributes: { placeholder: source === 'web' ? 'https://example.org/debian-12.iso' : '/srv/images/debian-12.iso' },
          }),
        h(TextField, { label: 'Name', hint: problem, value: name, set: write, attributes: { 'aria-invalid': problem !== undefined } }),
        h(VolumeField, { value: volume, set: setVolume })),
      place && h(ShellLine, {
        command: `apus image add ${quoted(place)} --name ${quoted(name || 'NAME')}${volume && ` --volume ${quoted(volume)}`}${source === 'here' ? ' --upload' : ''}`,
      }),
      h(Problem, { text: refusal })),
  }] })
}

/** @type {Record<Source, RegExp>} what the place of a file begins with */
const starts = { here: /./, web: /^https?:\/\/./i, node: /^\/./ }
