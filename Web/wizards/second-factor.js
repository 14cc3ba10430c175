import { h, together, useEffect, useState } from '../parts/element.js'
import { TextField } from '../parts/fields.js'
import { go, pageOf } from '../state/address.js'
import { call, reasonOf, route } from '../state/calls.js'
import { renewSession } from '../state/session.js'
import { useStore } from '../state/store.js'
import { Problem, Wizard } from './wizard.js'

/** Of Base32 (RFC 4648). */
const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'

/** 160 bits, as RFC 4226 recommends. */
const makeKey = () => [...crypto.getRandomValues(new Uint8Array(32))].map(byte => letters[byte % letters.length]).join('')

/** Codes of an app besides the password, for whoever has signed in. */
export function OwnSecondFactor() {
  const session = useStore(state => state.session)
  const [key] = useState(makeKey)
  const [code, setCode] = useState('')
  const [password, setPassword] = useState('')
  const [present, setPresent] = useState('')
  const [problem, setProblem] = useState('')
  const [words, setWords] = useState(/** @type {string[]} */ ([]))
  const save = async () => {
    setProblem('')
    const wish = { key, code, password, present: present || undefined }
    await call('POST', route('session', 'second-factor'), wish).then(reply => setWords(reply.words), reason => setProblem(reasonOf(reason)))
  }
  const end = async () => {
    await renewSession()
    go(pageOf())
  }
  const issuer = encodeURIComponent(`Apus ${session?.cluster ?? ''}`.trim())
  return h(Wizard, { title: session?.user ?? '', cancel: pageOf(), steps: [words.length ? {
    title: 'Recovery codes', show: () => h(Words, { words }),
    buttons: () => together(h('span'), h('button.button.is-primary', { onClick: end }, 'I have saved the codes')),
  } : {
    title: session?.hasSecondFactor ? 'Replace authenticator app' : 'Two-factor authentication', word: 'Enable', next: save,
    isReady: code.trim() !== '' && password !== '' && (!session?.hasSecondFactor || present !== ''),
    show: () => together(
      session?.lacksSecondFactor && h('p', h('b', 'Your administrator requires two-factor authentication. Set it up to continue.')),
      h('p', 'Add this key to an authenticator app (TOTP). You then enter a code from the app after your password at each sign-in.'),
      h(KeyPicture, { text: `otpauth://totp/${issuer}:${encodeURIComponent(session?.user ?? '')}?secret=${key}&issuer=${issuer}` }),
      h('p', h('code', key.replace(/.{4}(?=.)/g, '$& '))),
      h('div.fields',
        h(TextField, {
          label: 'Verification code', hint: 'The code that the app currently shows.', value: code, set: setCode,
          attributes: { autoComplete: 'off', inputMode: 'numeric', autoFocus: true },
        }),
        session?.hasSecondFactor && h(TextField, {
          label: 'Code from previous app', hint: 'A code from the app that you are replacing, or a recovery code.', value: present, set: setPresent,
          attributes: { autoComplete: 'off' },
        }),
        h(TextField, {
          label: 'Password', value: password, set: setPassword, attributes: { type: 'password', autoComplete: 'current-password' },
        })),
      h(Problem, { text: problem })),
  }] })
}

/** @param {{ words: string[] }} props */
const Words = ({ words }) => together(
  h('p', 'You can use each recovery code once instead of a code from the app. The codes are not shown again, so store them in a safe place.'),
  h('ul.recovery', words.map(word => h('li', { key: word }, h('code', word)))))

/**
 * For the camera of a phone. Without the library there is only the key.
 * @param {{ text: string }} props
 */
function KeyPicture({ text }) {
  const [isLoaded, setLoaded] = useState('qrcode' in window)
  useEffect(() => {
    if (isLoaded) return
    document.head.append(Object.assign(document.createElement('script'), { src: '/lib/qrcode.js', onload: () => setLoaded(true) }))
  }, [])
  if (!isLoaded) return null
  const picture = qrcode(0, 'M')
  picture.addData(text)
  picture.make()
  const size = picture.getModuleCount()
  const all = Array.from({ length: size * size }, (_, index) => [Math.floor(index / size), index % size])
  const path = all.filter(([row, column]) => picture.isDark(row, column)).map(([row, column]) => `M${column} ${row}h1v1h-1z`).join('')
  return h('svg.key-picture', { viewBox: `-4 -4 ${size + 8} ${size + 8}`, role: 'img', 'aria-label': 'QR code of the key' }, h('path', { d: path }))
}
