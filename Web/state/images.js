import { useEffect, useState } from '../parts/element.js'
import { route, useAnswer } from './calls.js'
import { imageOf } from './disks.js'
import { useCluster, useStore } from './store.js'

const pause = 1000

/**
 * Whether an image can be in a CD-ROM drive.
 * @param {ImageStatus} image
 */
export const fitsDrive = ({ digest, isSparse }) => digest !== undefined && !isSparse

/**
 * Disk images that the cluster keeps, by name. Asked for anew when something was done, and while one is being added.
 * @returns {Answer<ImageStatus[]>}
 */
export function useImages() {
  const [beat, setBeat] = useState(0)
  // One of them may be about images.
  const orders = useStore(state => state.orders.length)
  const { disks, machines } = useCluster()
  const names = [...disks.values()].flatMap(disk => disk.extents.flatMap(({ name }) => imageOf(name) ?? []))
  const attachments = [...machines].flatMap(([name, vm]) => (vm.machine.definition.cdroms ?? []).map(({ image }) => `${name}:${image}`))
  const state = /** @type {Answer<ImageStatus[]>} */ (useAnswer(route('images'), `${names} ${attachments} ${orders} ${beat}`))
  useEffect(() => {
    if (!state.answer?.some(image => !image.digest)) return
    const timer = setTimeout(() => setBeat(beat => beat + 1), pause)
    return () => clearTimeout(timer)
  }, [state.answer])
  return state
}
