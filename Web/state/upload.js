import { Silence, call, route } from './calls.js'
import { order } from './orders.js'
import { pause } from './pause.js'
import { current } from './store.js'

const pauseBeforeRetry = 2000
/** So often the node may take nothing of what is sent, although it answers. */
const mostFailures = 5

/** Whoever closes the page is asked first. */
let underWay = 0
const hold = (/** @type {BeforeUnloadEvent} */ event) => event.preventDefault()
const count = (/** @type {number} */ step) => {
  underWay += step
  if (underWay) addEventListener('beforeunload', hold)
  else removeEventListener('beforeunload', hold)
}

/** @param {File} file */
export const uploadTitle = file => `Uploading ${file.name}`

/**
 * Uploads a file. The task list shows the progress, a Cancel button and any error.
 * @param {File} file
 * @param {string} retryPage the page on which the user can repeat a failed upload
 * @returns {Promise<string | undefined>} the path on the node; undefined if the upload failed or was canceled
 */
export function uploadAsTask(file, retryPage) {
  const controller = new AbortController()
  return order(uploadTitle(file), report => {
    report({ cancel: () => controller.abort(), fraction: 0 })
    return upload(file, report, controller.signal)
  }, undefined, undefined, { again: retryPage })
}

/**
 * Uploads a file, and adds it to the image library. The task list shows both steps.
 * @param {File} file
 * @param {{ name: string, volume?: string }} image
 * @param {string} retryPage
 * @returns {Promise<string | undefined>} the identifier of the image; undefined if it was not added
 */
export async function uploadImage(file, image, retryPage) {
  const path = await uploadAsTask(file, retryPage)
  if (!path) return undefined
  const result = await order(`Adding the image ${image.name}`, 'POST', route('images'), { ...image, path }, { again: retryPage })
  // The result is the image, or its task.
  return result?.name ?? result?.subject
}

/**
 * Sends a file to the node, and goes on after every break: also when the same file is chosen again later.
 * @param {File} file
 * @param {(progress: { fraction?: number, step?: string }) => void} report
 * @param {AbortSignal} signal gives it up
 * @returns {Promise<string | undefined>} where it is on the node; undefined when it was given up
 */
async function upload(file, report, signal) {
  count(1)
  try {
    let [last, failures] = [-1, 0]
    for (;;) {
      const { id, path, receivedByteCount } = await begin(file, report, signal)
      if (receivedByteCount === file.size) return path
      if (signal.aborted) {
        await call('DELETE', route('uploads', id))
        return undefined
      }
      failures = receivedByteCount > last ? 0 : failures + 1
      last = receivedByteCount
      if (failures === mostFailures) throw new Error('The upload failed because the node accepts no data. See the journal of the Apus service on the node.')
      if (failures) await pause(pauseBeforeRetry)
      await send(file, receivedByteCount, route('uploads', id, String(receivedByteCount)), report, signal)
    }
  } finally {
    count(-1)
  }
}

/**
 * What the node has of it. Waits for a node that does not answer.
 * @param {File} file
 * @param {(progress: { step?: string }) => void} report
 * @param {AbortSignal} signal
 * @returns {Promise<FileUpload>}
 */
async function begin(file, report, signal) {
  const wish = { fileName: file.name, byteCount: file.size, changedAt: new Date(file.lastModified).toISOString() }
  for (;;) {
    try {
      return await call('POST', route('uploads'), wish)
    } catch (problem) {
      if (!(problem instanceof Silence) || signal.aborted) throw problem
      report({ step: 'The upload resumes when the node responds.' })
      await pause(pauseBeforeRetry)
    }
  }
}

/**
 * Sends the rest of a file. `fetch` would not tell how far it is.
 * @param {File} file
 * @param {number} from
 * @param {string} path
 * @param {(progress: { fraction: number, step?: string }) => void} report
 * @param {AbortSignal} signal
 * @returns {Promise<void>} ends however it ended: the node knows how much it has
 */
const send = (file, from, path, report, signal) => new Promise(resolve => {
  const request = new XMLHttpRequest()
  const abort = () => request.abort()
  signal.addEventListener('abort', abort)
  request.upload.onprogress = ({ loaded }) => report({ fraction: (from + loaded) / file.size, step: undefined })
  request.onloadend = () => {
    signal.removeEventListener('abort', abort)
    resolve()
  }
  request.open('POST', path)
  request.setRequestHeader('Content-Type', 'application/octet-stream')
  request.setRequestHeader('Apus-Session', current().session?.token ?? '')
  request.send(file.slice(from))
})
