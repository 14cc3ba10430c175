import { h, together, useRef, useState } from '../parts/element.js'
import { Picker } from '../parts/picker.js'
import { pageOf } from '../state/address.js'
import { fitsDrive, useImages } from '../state/images.js'
import { withDevice } from '../state/machine-change.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { uploadImage } from '../state/upload.js'
import { driveName } from '../words/machine-fields.js'
import { shownName, unusedImageName } from '../words/names.js'
import { bytes } from '../words/numbers.js'
import { UploadField } from '../wizards/image-fields.js'
import { Problem } from '../wizards/wizard.js'
import { appliesNow } from './controls.js'

/** @param {EditorProps} props */
function DriveFields({ draft, index, set }) {
  const { answer: images, problem } = useImages()
  const mayUpload = useStore(state => !refusal(state.session, 'administrator'))
  const [uploading, setUploading] = useState(/** @type {File | undefined} */ (undefined))
  const [failure, setFailure] = useState('')
  // The user can select other images during an upload.
  const latest = useRef(draft)
  latest.current = draft
  const insert = (/** @type {number} */ drive, /** @type {string} */ image) => set(withDevice(latest.current, 'cdroms', drive, image ? { image } : {}))
  const choices = images && [
    { value: '', label: 'Empty' }, ...images.filter(fitsDrive).map(image => ({ value: image.name, label: shownName(image), note: bytes(image.byteCount) })),
  ]
  /** @param {File} file */
  const upload = async file => {
    setUploading(file)
    setFailure('')
    const image = await uploadImage(file, { name: unusedImageName(file.name, images ?? []) }, pageOf('add-image'))
    if (image) insert(index, image)
    else setFailure(`${file.name} was not added to the image library. If you did not cancel the upload, the task list has the reason.`)
    setUploading(undefined)
  }
  /** @param {number} drive */
  const picker = drive => h(Picker, {
    key: drive, label: driveName(drive), choices, placeholder: 'Empty', value: draft.cdroms?.[drive].image ?? '', set: image => insert(drive, image),
  })
  return together(
    h('div.fields',
      draft.cdroms?.map((_, drive) => picker(drive)),
      mayUpload && h(UploadField, { uploading, upload, hint: `Adds the file to the image library, and selects it for drive ${index + 1}.` })),
    h(Problem, { text: failure || problem }))
}

/** @type {Editor} */
export const drive = {
  title: ({ basis, index }) => basis.cdroms?.[index] ? 'Change ISO' : 'Add CD-ROM drive', Fields: DriveFields,
  start: ({ basis, index }) => basis.cdroms?.[index] ? basis : withDevice(basis, 'cdroms', index, {}),
  // QEMU changes the medium of a drive, but not the number of drives.
  timing: ({ draft, vm }) => draft.cdroms?.length === vm.machine.definition.cdroms?.length ? appliesNow
    : 'Applies at the next start, because a running VM cannot get or lose a CD-ROM drive.',
}
