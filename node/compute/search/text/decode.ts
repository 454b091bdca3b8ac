import { isUtf8 } from 'node:buffer'

const SAMPLE_BYTES = 8192
/** Control characters that text does not have. Tabs, line ends, form feeds and escapes are text. */
// oxlint-disable-next-line no-control-regex
const CONTROLS = /[\u0001-\u0007\u000e-\u0019\u001c-\u001f]/g
const BINARY_NAME = new RegExp(
  '\\.(7z|aac|age|apk|avi|avif|bin|bmp|bz2|car|class|cr2|deb|dll|dmg|dng|doc|epub|exe|flac|gguf|gif|gz|heic|ico|img|iso|jar|' +
    'jpe?g|m4[av]|mkv|mov|mp[34]|nef|ogg|onnx|opus|otf|png|ppt|psd|rar|rpm|safetensors|so|sqlite|tar|tgz|tiff?|' +
    'ttf|wasm|wav|web[mp]|woff2?|xls|xz|zip|zst)$',
  'i',
)

const JAPANESE = 'のにはをたてとがしでいるなかすまれ、。'
const RUSSIAN = 'оеаинтсрвл'
/** Encodings that a file may have without saying so, the commonest characters in each, and their usual share of a text. */
const LEGACY: [encoding: string, common: string, usualShare: number][] = [
  ['windows-1251', RUSSIAN, 0.65],
  ['koi8-r', RUSSIAN, 0.65],
  ['windows-1253', 'αοιετνησςρ', 0.6],
  ['shift_jis', JAPANESE, 0.35],
  ['euc-jp', JAPANESE, 0.35],
  ['euc-kr', '이다는의에을를하고가지은한로서기', 0.28],
  ['gb18030', '的一是不了在有人这中大为上个我以要他时来，。', 0.25],
  ['big5', '的一是不了在有人這中大為上個我以要他時來，。', 0.25],
]
const MIN_LEGACY_BYTES = 16
const MIN_LIKENESS = 0.6

/** Such a file is not even read. */
export const hasBinaryName = (path: string): boolean => BINARY_NAME.test(path)

type Decoded = { text: string } | { skipped: 'binary' | 'malformed' }

/** Finds the encoding from a byte order mark, from the bytes, or from a declaration in HTML or XML. */
export function decode(bytes: Buffer): Decoded {
  const marked = markedEncoding(bytes)
  let text: string
  try {
    text = marked?.startsWith('utf-32') ? fromUtf32(bytes, marked) : decoderOf(bytes, marked).decode(bytes)
  } catch {
    return { skipped: 'malformed' }
  }
  const sample = text.slice(0, SAMPLE_BYTES)
  const controls = sample.match(CONTROLS)?.length ?? 0
  const isBinary = sample.includes('\0') || controls > 1 + sample.length / 100
  return isBinary ? { skipped: 'binary' } : { text }
}

function markedEncoding(bytes: Buffer): string | undefined {
  const start = bytes.toString('hex', 0, 4)
  if (start === 'fffe0000') return 'utf-32le'
  if (start === '0000feff') return 'utf-32be'
  if (start.startsWith('fffe')) return 'utf-16le'
  return start.startsWith('feff') ? 'utf-16be' : undefined
}

function fromUtf32(bytes: Buffer, encoding: string): string {
  const read = (at: number): number => (encoding === 'utf-32le' ? bytes.readUInt32LE(at) : bytes.readUInt32BE(at))
  let text = ''
  for (let at = 4; at < bytes.length; at += 4) text += String.fromCodePoint(read(at))
  return text
}

function decoderOf(bytes: Buffer, marked: string | undefined): { decode(bytes: Buffer): string } {
  if (marked !== undefined) return new TextDecoder(marked, { fatal: true })
  const sample = bytes.subarray(0, SAMPLE_BYTES)
  const wide = bytes.length % 2 === 0 ? unmarkedUtf16(sample) : undefined
  if (wide !== undefined) return new TextDecoder(wide)
  if (isUtf8(bytes)) return new TextDecoder()
  const [, declared] =
    /<(?:meta|\?xml)[^>]{0,200}?(?:charset|encoding)=["']?([\w-]+)/i.exec(sample.toString('latin1')) ?? []
  try {
    if (declared !== undefined && !/^utf/i.test(declared)) return new TextDecoder(declared)
  } catch {
    // The declared encoding is unknown, so the bytes decide.
  }
  return new TextDecoder(isMostlyUtf8(sample) ? 'utf-8' : legacyEncoding(sample))
}

/** Chooses the encoding under which the commonest letters of its language appear about as often as they usually do. */
function legacyEncoding(sample: Buffer): string {
  const isHigh = (at: number): boolean => (sample[at] ?? 0) >= 0x80
  const high = [...sample.keys()].filter(isHigh)
  // Accented letters stand among plain ones, whereas the letters of other scripts come in runs.
  const inRuns = high.filter((at) => isHigh(at - 1) || isHigh(at + 1)).length
  let best = { encoding: 'windows-1252', likeness: MIN_LIKENESS }
  if (inRuns < MIN_LEGACY_BYTES || inRuns < 0.6 * high.length) return best.encoding
  for (const [encoding, common, usualShare] of LEGACY) {
    const letters = new TextDecoder(encoding).decode(sample, { stream: true }).match(/\P{ASCII}/gu) ?? []
    const share = (isOne: (letter: string) => boolean): number => letters.filter(isOne).length / letters.length
    const likeness = share((letter) => common.includes(letter)) / usualShare
    if (likeness > best.likeness && share((letter) => letter === '\ufffd') < 0.02) best = { encoding, likeness }
  }
  return best.encoding
}

/** The spaces and line ends of UTF-16 put zeros on one side of the pairs of bytes. */
function unmarkedUtf16(sample: Buffer): string | undefined {
  if (!sample.includes(0)) return undefined
  const zeros = [0, 0]
  for (let at = 0; at < sample.length; at++) if (sample[at] === 0) zeros[at % 2]!++
  const [even, odd] = zeros as [number, number]
  if (Math.max(even, odd) < 8 * Math.min(even, odd) + 2) return undefined
  const encoding = odd > even ? 'utf-16le' : 'utf-16be'
  const text = new TextDecoder(encoding).decode(sample, { stream: true })
  return /[\p{Co}\p{Cn}\ufffd]/u.test(text) || !/[\s.,]/.test(text) ? undefined : encoding
}

/** A file of UTF-8 with a few damaged bytes is not Latin-1. */
function isMostlyUtf8(sample: Buffer): boolean {
  const others = sample.toString().match(/[\u0080-\uffff]/g) ?? []
  return others.filter((character) => character === '\ufffd').length * 2 < others.length
}
