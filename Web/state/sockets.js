import { pause } from './pause.js'
import { renewSession } from './session.js'

/** The machine runs on another node now; the API leads there. */
const moved = 4001
const pauseBeforeRetry = 2000

/** @param {string} name @param {'screen' | 'screen-preview' | 'serial'} what */
export const socketOf = (name, what) =>
  `${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}/v1/machines/${encodeURIComponent(name)}/${what}`

/**
 * Keeps a connection open for as long as a view needs it: again at once when the machine moved, after a moment when it broke.
 * @param {() => Promise<number | undefined>} connect resolves with the code that ended the connection
 * @returns {() => void} ends it
 */
export function keepOpen(connect) {
  let isWanted = true
  const run = async () => {
    while (isWanted) {
      const code = await connect()
      if (!isWanted || code === moved) continue
      // Perhaps the user may not look any more: then the page says so, and this ends.
      await renewSession()
      if (isWanted) await pause(pauseBeforeRetry)
    }
  }
  run()
  return () => { isWanted = false }
}
