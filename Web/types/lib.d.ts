// Other people's work, as the node serves it below /lib.

declare module '*/core/rfb.js' {
  /** noVNC: the screen of a machine. */
  export default class RFB extends EventTarget {
    constructor(place: HTMLElement, channel: WebSocket, options?: { shared?: boolean })
    viewOnly: boolean
    scaleViewport: boolean
    focusOnClick: boolean
    background: string
    focus(): void
    blur(): void
    disconnect(): void
    sendCtrlAltDel(): void
    sendKey(keysym: number, code: string | null, down?: boolean): void
  }
}

/** xterm 3: a terminal. */
declare class Terminal {
  constructor(options: {
    cols: number, rows: number, fontFamily: string, fontSize: number, lineHeight: number, scrollback: number, theme: Record<string, string>
    experimentalCharAtlas: string
  })
  open(place: HTMLElement): void
  write(text: string): void
  setOption(name: 'fontSize', value: number): void
  on(event: 'data', act: (text: string) => void): void
  focus(): void
  destroy(): void
}

/** The modules of xterm, as /lib/xterm.js defines them. */
declare const xtermModules: Record<string, import('../views/load-terminal.js').CommonJSModule>

/** Newer than the library of types (Compression Streams). */
declare class CompressionStream implements ReadableWritablePair<Uint8Array, BufferSource> {
  constructor(format: 'gzip')
  readable: ReadableStream<Uint8Array>
  writable: WritableStream<BufferSource>
}

/** A QR code, from node-qrcode-generator: a square of dark and light modules. */
declare function qrcode(version: 0, correction: 'M'): {
  addData(text: string): void
  make(): void
  getModuleCount(): number
  isDark(row: number, column: number): boolean
}

/** marked 4: a Markdown parser. The console uses only its lexer, which creates no HTML. */
declare const marked: { lexer(text: string): MarkdownToken[] }

/** A block or an inline part of a Markdown page. Each type has only its own fields. */
interface MarkdownToken {
  type: string
  raw: string
  text: string
  tokens?: MarkdownToken[]
  depth: number  // heading
  href: string  // link, image
  ordered: boolean  // list
  start: number | ''
  items: MarkdownToken[]
  header: MarkdownToken[]  // table
  rows: MarkdownToken[][]
  align: (string | null)[]
}
