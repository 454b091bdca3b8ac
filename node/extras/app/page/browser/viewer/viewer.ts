/**
 * The page behind a link to one file. It shares its origin with the phone's page, whose keys a file's HTML or SVG could
 * steal, so it only saves the file and never shows it.
 */
import type { Manifest } from '../../../../files/folders/format/link.ts'
import { save } from '../save.ts'
import { fetchManifest, fetchPiece, linkIn, type Link } from './fetch.ts'
import { spill } from './spill.ts'
import { language, ViewerError, WORDS, type Word } from './words.ts'

const IN_MEMORY_BYTES = 20_000_000
const UNITS = ['byte', 'kilobyte', 'megabyte', 'gigabyte']
const WORTH_REPEATING: readonly Word[] = ['offline', 'unavailable', 'full']

const element = (selector: string): HTMLElement => document.querySelector(selector)!
const [button, progress] = [element('button'), element('progress') as HTMLProgressElement]
let onPress = (): void => {}

function show(status: Word | undefined, offer?: [label: Word, action: () => Promise<void>], alert = ''): void {
  element('[role=status]').textContent = status === undefined ? '' : WORDS[status]
  element('[role=alert]').textContent = alert
  button.hidden = offer === undefined
  if (offer === undefined) return
  button.textContent = WORDS[offer[0]]
  onPress = () => void run(offer[1])
  button.focus()
}

async function run(action: () => Promise<void>): Promise<void> {
  try {
    await action()
  } catch (error) {
    const word = error instanceof ViewerError ? error.word : 'unsupported'
    progress.hidden ||= !WORTH_REPEATING.includes(word)
    show(undefined, WORTH_REPEATING.includes(word) ? ['tryAgain', action] : undefined, WORDS[word])
  }
}

function sizeText(size: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log10(size || 1) / 3))
  const unit = { style: 'unit', unit: UNITS[power]!, unitDisplay: power === 0 ? 'long' : 'short' } as const
  return (size / 1000 ** power).toLocaleString(language, { ...unit, maximumFractionDigits: 1 })
}

/** Continues after the pieces that `parts` has. It fetches one piece ahead, so the memory does not grow with the file. */
async function download(link: Link, manifest: Manifest, name: string, parts: Blob[]): Promise<void> {
  const { length } = manifest.pieces
  const ask = (index: number) => {
    const piece = index < length ? fetchPiece(link, manifest, index) : undefined
    // A failure is thrown when its piece is due.
    piece?.catch(() => undefined)
    return piece
  }
  show('downloading')
  Object.assign(progress, { hidden: false, max: length, value: parts.length })
  for (let due = ask(parts.length); due !== undefined; progress.value = parts.length) {
    const next = ask(parts.length + 1)
    parts.push(manifest.size > IN_MEMORY_BYTES ? await spill(await due) : new Blob([await due]))
    due = next
  }
  save(name, new Blob(parts, { type: 'application/octet-stream' }))
  show('done', ['saveAgain', () => download(link, manifest, name, parts)])
}

async function begin(): Promise<void> {
  show('opening')
  const link = linkIn(location)
  const manifest = await fetchManifest(link)
  // A mark of the writing direction could disguise the name's extension.
  const name = manifest.name.replaceAll(/[\p{Cc}\p{Bidi_Control}]/gu, '_')
  element('#name').textContent = name
  element('#size').textContent = sizeText(manifest.size)
  element('#file').hidden = false
  const parts: Blob[] = []
  show('ready', ['download', () => download(link, manifest, name, parts)])
}

document.documentElement.lang = language
document.title = element('h1').textContent = WORDS.title
progress.ariaLabel = WORDS.downloading
button.addEventListener('click', () => onPress())
// Pasting the whole link over a cut one changes only the fragment.
addEventListener('hashchange', () => location.reload())
void run(begin)
