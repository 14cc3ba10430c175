import { useEffect, useState } from '../parts/element.js'
import { pageOf } from './address.js'
import { call, reasonOf, route } from './calls.js'
import { pause } from './pause.js'
import { uploadAsTask } from './upload.js'

const pollMilliseconds = 1500

/**
 * Polls the imports of all nodes. After an error, the result has the error and the last list.
 * @param {unknown} reloads a new value polls immediately
 */
export function useImports(reloads) {
  const [state, setState] = useState(/** @type {{ imports?: ImportStatus[], problem?: string }} */ ({}))
  useEffect(() => {
    let isActive = true
    const poll = async () => {
      while (isActive) {
        await call('GET', route('imports')).then(
          imports => isActive && setState({ imports }),
          error => isActive && setState(last => ({ ...last, problem: reasonOf(error) })))
        await pause(pollMilliseconds)
      }
    }
    poll()
    return () => { isActive = false }
  }, [reloads])
  return state
}

/** @type {WeakMap<File, Promise<string | undefined>>} */
const uploads = new WeakMap()

/**
 * Uploads a file once, even if the user leaves the wizard and returns.
 * @param {File} file
 * @returns {Promise<string | undefined>} the path on the node; undefined if the upload failed or was canceled
 */
export async function uploadOnce(file) {
  if (!uploads.has(file)) uploads.set(file, uploadAsTask(file, pageOf('import')))
  const path = await uploads.get(file)
  if (!path) uploads.delete(file)
  return path
}
