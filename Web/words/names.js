/**
 * Whether a text is valid as a tag, or as the name of a token, a receiver or a network.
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

const endings = /\.(gz|xz|zst|bz2|iso|img|raw|qcow2|vmdk|vhdx?|vdi|qed)$/i

/** The maximum number of characters in the name of a VM, a snapshot or an image. */
const longestName = 128

/**
 * Whether an object has a name, without regard to case. The node also rejects other names that lead to the same identifier.
 * @param {{ name: string, displayName?: string }} object
 * @param {string} text
 */
export const hasName = ({ name, displayName }, text) => [name, displayName?.toLowerCase()].includes(text.toLowerCase())

/**
 * Why a text cannot be the name of a VM, a snapshot or an image. Empty text has no message.
 * @param {string} text
 * @param {{ name: string, displayName?: string }[]} others the objects whose names are in use
 */
export function nameProblem(text, others) {
  if (!text) return undefined
  if ([...text].length > longestName) return `Use at most ${longestName} characters.`
  if (text.includes('/')) return 'A name cannot contain a slash.'
  if (text !== text.trim()) return 'A name cannot start or end with a space.'
  if (text.startsWith('-')) return 'A name cannot start with a hyphen.'
  if (!/[\p{L}\p{N}]/u.test(text)) return 'Use at least one letter or digit.'
  return others.some(other => hasName(other, text)) ? 'This name is already in use.' : undefined
}

/**
 * The name that an image gets from its file: Win11_24H2_English.
 * @param {string} path
 */
export function imageNameOf(path) {
  let name = path.slice(path.lastIndexOf('/') + 1)
  while (endings.test(name)) name = name.replace(endings, '')
  // A few characters remain for a number.
  return [...name.replace(/^[\s-]+/, '')].slice(0, longestName - 4).join('').trim()
}

/**
 * An image name for a file that no image has yet: debian-12, or else debian-12-2.
 * @param {string} path
 * @param {{ name: string, displayName?: string }[]} images
 */
export const unusedImageName = (path, images) => unusedName(imageNameOf(path) || 'image', images)

/**
 * The name itself if no object has it, and otherwise the name with a number.
 * @param {string} name
 * @param {{ name: string, displayName?: string }[]} others
 */
export function unusedName(name, others) {
  let free = name
  for (let number = 2; others.some(other => hasName(other, free)); number++) free = `${name}-${number}`
  return free
}
