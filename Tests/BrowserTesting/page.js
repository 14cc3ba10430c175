// What tests find in a page. These functions go along with each question of a test.

/** What a control is, as CSS. */
const kinds = {
  button: 'button, summary, [role="button"]',
  link: 'a[href]',
  field: 'input:not([type="checkbox"], [type="radio"]), textarea',
  checkbox: 'input[type="checkbox"]',
  radio: 'input[type="radio"]',
  list: 'select',
  option: '[role="option"]',
  menuItem: '[role="menuitem"]',
  heading: 'h1, h2, h3',
}

const squeezed = text => (text ?? '').replace(/\s+/g, ' ').trim()

/** What is read out of an element: all its text, but what is hidden from ears. */
function textOf(node) {
  if (node.nodeType === Node.TEXT_NODE) return node.data
  if (node.nodeType !== Node.ELEMENT_NODE || node.getAttribute('aria-hidden') === 'true') return ''
  if (node.hasAttribute('aria-label')) return node.getAttribute('aria-label')
  return [...node.childNodes].map(textOf).join(getComputedStyle(node).display.startsWith('inline') ? '' : ' ') + ' '
}

/** What an element is called (W3C, Accessible Name and Description Computation 1.2, as far as a page of ours needs it). */
function nameOf(element) {
  const others = element.getAttribute('aria-labelledby')?.split(' ').map(id => document.getElementById(id)) ?? []
  const names = [
    others.map(other => other && textOf(other)).join(' '), element.getAttribute('aria-label'), [...element.labels ?? []].map(textOf).join(' '),
    element.matches('input, select, textarea') ? '' : textOf(element), element.title, element.placeholder,
  ]
  return squeezed(names.find(name => squeezed(name)))
}

/** While a dialog is open, the page behind it cannot be used. */
const inFront = () => [...document.querySelectorAll('dialog:modal')].pop() ?? document

const isShown = element => element.checkVisibility({ visibilityProperty: true })

/** The control with this name, else the first whose name begins so. */
function find(kind, name) {
  const all = [...inFront().querySelectorAll(kinds[kind])].filter(isShown)
  return all.find(element => nameOf(element) === name) ?? all.find(element => nameOf(element).startsWith(name)) ?? null
}

/** The control, once it can be used. */
const usable = (kind, name) => {
  const found = find(kind, name)
  return found && !found.matches(':disabled') ? found : null
}

/** What could have been meant, for whoever reads that something was not found. */
const names = kind => [...new Set([...inFront().querySelectorAll(kinds[kind])].filter(isShown).map(nameOf))].slice(0, 60).join(' | ')

const shows = text => squeezed(inFront() === document ? document.body.innerText : inFront().innerText).includes(text)

/** The rows of tables that show all of these texts. */
const rows = texts => [...inFront().querySelectorAll('tbody tr')].filter(isShown).map(row => squeezed(textOf(row)))
  .filter(row => [...texts].every(text => row.includes(text)))

/** Which rules of axe-core tell something new when a page that was looked at is shown in another way. */
const aspects = {
  all: { runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'] },
  colours: { runOnly: ['color-contrast'] },
}
aspects.layout = { ...aspects.all, rules: { 'color-contrast': { enabled: false } } }

/** What axe-core finds in some parts, or in all of the page. */
async function barriers(aspect, parts, pictures) {
  const { violations } = await axe.run(parts ? { include: [parts] } : document, { ...aspects[aspect], resultTypes: ['violations'] })
  const isInPicture = node => document.querySelector(node.target[0])?.closest(pictures)
  return violations.flatMap(({ id, nodes }) => nodes.filter(node => id !== 'target-size' || !isInPicture(node))
    .map(node => `${id}: ${node.html.slice(0, 200)} ${squeezed(node.failureSummary)}`))
}

/** Whatever has to be scrolled sideways to be seen as a whole. */
const overhangs = () => [...document.querySelectorAll('html, body *')]
  .filter(element => element.scrollWidth > element.clientWidth + 1 && isShown(element)
    && (element.matches('html') || /auto|scroll/.test(getComputedStyle(element).overflowX)))
  .map(element => `<${element.tagName.toLowerCase()} class="${element.className}"> is ${element.scrollWidth} px wide, not ${element.clientWidth}`)

/** Notes from now on how long each frame takes, until `endFrames`. */
function beginFrames() {
  const frames = window.notedFrames = []
  let last = performance.now()
  const note = () => {
    const now = performance.now()
    frames.push(now - last)
    last = now
    if (window.notedFrames === frames) requestAnimationFrame(note)
  }
  requestAnimationFrame(note)
  return null
}

function endFrames() {
  const frames = window.notedFrames
  delete window.notedFrames
  return frames.sort((a, b) => a - b)
}
