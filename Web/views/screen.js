import { h, together, useEffect, useRef, useState } from '../parts/element.js'
import { LoadFailure } from '../parts/load-failure.js'
import { keepOpen, socketOf } from '../state/sockets.js'

/** @typedef {import('/lib/novnc/core/rfb.js').default} RFB */

/**
 * The screen of a machine. It stays when the machine moves to another node.
 * @param {{ name: string, isViewOnly?: boolean, isActualSize?: boolean, take?: (screen: RFB | undefined) => void }} props
 *   take: given the connection while there is one. Without it, the screen is a preview, for which the server accepts no input.
 */
export function Screen({ name, isViewOnly = false, isActualSize = false, take }) {
  const place = useRef(/** @type {HTMLElement | null} */ (null))
  const rfb = useRef(/** @type {RFB | undefined} */ (undefined))
  const [isOpen, setOpen] = useState(false)
  const [failure, setFailure] = useState(/** @type {'download' | 'connection' | undefined} */ (undefined))

  useEffect(() => {
    /** @type {RFB | undefined} */
    let screen
    const end = keepOpen(async () => {
      const noVNC = await import('/lib/novnc/core/rfb.js').catch(() => { end(); setFailure('download') })
      if (!noVNC || !place.current) return
      const socket = new WebSocket(socketOf(name, take ? 'screen' : 'screen-preview'))
      const ended = new Promise(resolve => socket.addEventListener('close', event => resolve(event.code)))
      const opened = screen = new noVNC.default(place.current, socket, { shared: true })
      opened.viewOnly = !take
      opened.background = 'transparent'
      opened.addEventListener('connect', () => {
        rfb.current = opened
        setOpen(true)
        take?.(opened)
      })
      const code = await ended
      setFailure(rfb.current ? undefined : 'connection')
      rfb.current = screen = undefined
      setOpen(false)
      take?.(undefined)
      return code
    })
    return () => { end(); screen?.disconnect() }
  }, [name])

  useEffect(() => {
    if (!rfb.current) return
    rfb.current.viewOnly = isViewOnly
    rfb.current.scaleViewport = !isActualSize
    if (!isViewOnly) rfb.current.focus()
  }, [isOpen, isViewOnly, isActualSize])

  if (failure === 'download') return h(LoadFailure, { library: 'noVNC', debianPackage: 'novnc' })
  return together(
    !isOpen && h('p', { role: 'status' }, failure ? 'The connection to the display failed. Retrying…' : 'Connecting…'),
    h('div.screen', { ref: place }))
}
