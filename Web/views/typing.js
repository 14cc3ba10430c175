import { ask } from '../parts/question.js'

const shift = 0xffe1
const enter = 0xff0d
const needsShift = /[A-Z~!@#$%^&*()_+{}|:"<>?]/

/**
 * Guests without an agent know no clipboard, so its text is typed, as on an English keyboard.
 * @param {import('./screen.js').RFB} screen
 */
export async function typeClipboard(screen) {
  const text = await navigator.clipboard?.readText().catch(() => undefined) ?? await ask({
    title: 'Type text in the VM', yes: 'Send text', field: { label: 'Text' },
    text: 'The browser denied access to the clipboard. Paste the text here.',
  })
  for (const character of text ?? '') {
    const isShifted = needsShift.test(character)
    if (isShifted) screen.sendKey(shift, 'ShiftLeft', true)
    screen.sendKey(keysym(character), null)
    if (isShifted) screen.sendKey(shift, 'ShiftLeft', false)
  }
  screen.focus()
}

/**
 * What the protocol calls a character: itself in Latin 1, else its place in Unicode.
 * @param {string} character
 */
function keysym(character) {
  if (character === '\n') return enter
  const code = character.codePointAt(0) ?? 0
  return code < 0x100 ? code : 0x1000000 | code
}
