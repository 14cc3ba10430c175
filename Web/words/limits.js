/**
 * "Limit: 500 IOPS, 50 MiB/s", or an empty text.
 * @param {Partial<VMDisk & VMInterface>} device
 */
export function limitsLabel({ iopsLimit, bytesPerSecondLimit, bitsPerSecondLimit }) {
  const parts = [
    iopsLimit && `${iopsLimit} IOPS`, bytesPerSecondLimit && `${bytesPerSecondLimit / 2 ** 20} MiB/s`, bitsPerSecondLimit && `${bitsPerSecondLimit / 1e6} Mbit/s`,
  ].filter(Boolean)
  return parts.length ? `Limit: ${parts.join(', ')}` : ''
}
