import { sizeText } from '../words/quantities.js'

/** @typedef {{ memory: number, vcpus: number, maxMemory?: string, maxVcpus?: string }} SizeForm memory in GiB; an empty maximum disables hot-add */

/**
 * The sizes of a VM as a form.
 * @param {VMDefinition} definition
 * @returns {SizeForm}
 */
export const sizeFormOf = ({ memoryMiB, vcpus, maxMemoryMiB, maxVCPUs }) =>
  ({ memory: memoryMiB / 1024, vcpus, maxMemory: maxMemoryMiB === undefined ? '' : String(maxMemoryMiB / 1024), maxVcpus: String(maxVCPUs ?? '') })

/**
 * The fields of a definition for the maximums in a form.
 * @param {Partial<SizeForm>} form
 */
export const maximumsOf = ({ maxMemory, maxVcpus }) => ({
  ...maxMemory && { maxMemoryMiB: Math.round(Number(maxMemory) * 1024) }, ...maxVcpus && { maxVCPUs: Number(maxVcpus) },
})

/**
 * Why each maximum is invalid.
 * @param {SizeForm} form
 */
export const maximumProblems = ({ memory, vcpus, maxMemory, maxVcpus }) => ({
  memory: maxMemory && !(Number(maxMemory) >= memory && Number(maxMemory) <= 4096) ? `Enter ${sizeText(memory)} to 4 TiB, or clear the field.` : undefined,
  vcpus: maxVcpus && !(Number(maxVcpus) >= vcpus && Number(maxVcpus) <= 240) ? `Enter ${vcpus} to 240, or clear the field.` : undefined,
})

/** @param {SizeForm} form */
export const hasValidMaximums = form => !Object.values(maximumProblems(form)).some(Boolean)

/**
 * Describes which increases a running VM accepts. A hint is absent if it accepts none.
 * @param {VMDefinition} definition
 */
export function hotAddHints({ memoryMiB, vcpus, maxMemoryMiB = 0, maxVCPUs = 0, hotAdded }) {
  const modules = hotAdded?.modulesMiB ?? []
  const step = modules.reduce((rest, size) => rest - size, memoryMiB) < 62 * 1024 ? '128 MiB' : '2 GiB'
  const others = 'Other changes apply at the next start.'
  return {
    memory: maxMemoryMiB > memoryMiB && modules.length < 16
      ? `An increase in steps of ${step} up to ${sizeText(maxMemoryMiB / 1024)} applies immediately. ${others}` : undefined,
    vcpus: maxVCPUs > vcpus ? `An increase up to ${maxVCPUs} applies immediately. ${others}` : undefined,
  }
}
