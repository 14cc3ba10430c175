import { h, useEffect, useRef, useState } from '../parts/element.js'
import { LoadFailure } from '../parts/load-failure.js'
import { isOn } from '../state/machines.js'
import { keepOpen, socketOf } from '../state/sockets.js'
import { useCluster } from '../state/store.js'
import { inactiveReason } from '../words/conditions.js'
import { ConsolePage } from './console-page.js'
import { loadTerminal } from './load-terminal.js'

/** @param {{ name: string }} props */
export function SerialPage({ name }) {
  const machine = useCluster().machines.get(name)
  return h(ConsolePage, { name, note: 'Connected to the first serial port of the VM. Press Enter if you see no output.' },
    h('div.screen-page', machine && isOn(machine) ? h(Serial, { name }) : h('p', machine ? inactiveReason(machine) : 'The VM is not running.')))
}

const columns = 80

const options = {
  cols: columns, rows: 25, fontFamily: 'monospace', scrollback: 5000, theme: { background: '#0b0d0f', foreground: '#d4d8dc' },
  // Letters reach above their line: with some room there, and drawn each time, their tops are not cut off.
  lineHeight: 1.2, experimentalCharAtlas: 'none',
}

/**
 * All columns are in sight, also on a phone: whoever writes to a serial port counts on them.
 * @param {Element} box that holds the terminal
 */
const sizeWithin = box => Math.max(6, Math.min(15, Math.floor(box.clientWidth / columns / .61)))

/**
 * A terminal at the machine's serial port. It stays when the machine moves to another node.
 * @param {{ name: string }} props
 */
function Serial({ name }) {
  const place = useRef(/** @type {HTMLElement | null} */ (null))
  const [hasFailed, setFailed] = useState(false)
  useEffect(() => {
    /** @type {Terminal | undefined} */
    let terminal
    /** @type {WebSocket | undefined} */
    let socket
    // What is around the terminal: the terminal itself grows with its letters.
    const box = place.current?.parentElement
    const resizing = new ResizeObserver(([{ target }]) => terminal?.setOption('fontSize', sizeWithin(target)))
    if (box) resizing.observe(box)
    /** @param {typeof Terminal} Terminal @param {HTMLElement} place */
    const open = (Terminal, place) => {
      const opened = new Terminal({ ...options, fontSize: sizeWithin(box ?? place) })
      opened.open(place)
      opened.on('data', text => { if (socket?.readyState === WebSocket.OPEN) socket.send(new TextEncoder().encode(text)) })
      opened.focus()
      return opened
    }
    const end = keepOpen(async () => {
      const Terminal = await loadTerminal().catch(() => { end(); setFailed(true) })
      if (!Terminal || !place.current) return
      const shown = terminal ??= open(Terminal, place.current)
      const decoder = new TextDecoder()
      const opened = socket = new WebSocket(socketOf(name, 'serial'))
      opened.binaryType = 'arraybuffer'
      opened.onmessage = event => shown.write(decoder.decode(event.data, { stream: true }))
      return new Promise(resolve => { opened.onclose = event => resolve(event.code) })
    })
    return () => {
      end()
      resizing.disconnect()
      socket?.close()
      terminal?.destroy()
    }
  }, [name])
  return hasFailed ? h(LoadFailure, { library: 'xterm', debianPackage: 'node-xterm' }) : h('div.serial', { ref: place })
}
