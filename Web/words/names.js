/**
 * Whether something can be called so: a machine, a token, a receiver.
 * @param {string} name
 */
export const isOperatorName = name => /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(name)

/**
 * The name of a VM, a snapshot or an image as its user typed it.
 * @param {{ name: string, displayName?: string }} object
 */
export const shownName = ({ name, displayName }) => displayName ?? name

/**
 * A name for one more: data1, data2.
 * @param {string} stem
 * @param {{ name: string }[]} taken
 */
export function nextName(stem, taken) {
  let number = 1
  while (taken.some(({ name }) => name === `${stem}${number}`)) number++
  return `${stem}${number}`
}

const endings = /\.(gz|xz|zst|bz2|iso|img|raw|qcow2|vmdk|vhdx?|vdi|qed)$/

/** An image's name has at most so many characters. */
export const longestImageName = 29

/**
 * What an image is called after its file: debian-12-8-0-amd64-netinst.
 * @param {string} path
 */
export function imageNameOf(path) {
  let name = path.slice(path.lastIndexOf('/') + 1).toLowerCase()
  while (endings.test(name)) name = name.replace(endings, '')
  return name.replace(/[^a-z0-9]+/g, '-').replace(/^-/, '').slice(0, longestImageName).replace(/-$/, '')
}

/**
 * An image name for a file that no image has yet: debian-12, or else debian-12-1.
 * @param {string} path
 * @param {{ name: string }[]} images
 */
export function unusedImageName(path, images) {
  const name = imageNameOf(path) || 'image'
  return images.some(image => image.name === name) ? nextName(name.slice(0, longestImageName - 4).replace(/-*$/, '-'), images) : name
}
