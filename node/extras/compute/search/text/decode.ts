import { detect } from 'chardet'
import sniffHtmlEncoding from 'html-encoding-sniffer'
import { decoderFor, textIn } from '../../../../base/text/decode.ts'
import { isHtml } from './markup.ts'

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

/** Such a file is not even read. */
export const hasBinaryName = (path: string): boolean => BINARY_NAME.test(path)

type Decoded = { text: string } | { skipped: 'binary' | 'malformed' }

/** Nobody can be asked to save a file again, so one that is not UTF-8 is read as it declares, or as a library guesses. */
export function decode(bytes: Buffer, name = ''): Decoded {
  let text: string
  try {
    text = textIn(bytes) ?? decodeAs(encodingOf(bytes, name), bytes)
  } catch {
    // Only a byte order mark claims that such a file is text.
    return { skipped: decoderFor(bytes).encoding === 'utf-8' ? 'binary' : 'malformed' }
  }
  const sample = text.slice(0, SAMPLE_BYTES)
  const controls = sample.match(CONTROLS)?.length ?? 0
  const isBinary = sample.includes('\0') || controls > 1 + sample.length / 100
  return isBinary ? { skipped: 'binary' } : { text }
}

function encodingOf(bytes: Buffer, name: string): string {
  const defaultEncoding = guessEncoding(bytes)
  const isPage = isHtml(name, bytes.toString('latin1', 0, SAMPLE_BYTES))
  return isPage ? sniffHtmlEncoding(bytes, { defaultEncoding, maxPrescanBytes: Infinity }) : defaultEncoding
}

function guessEncoding(bytes: Buffer): string {
  // ASCII is the same in most encodings, so the sample begins shortly before it ends.
  const start = Math.max(0, bytes.findIndex((byte) => byte > 0x7f) - 64) & ~3
  // The detectors of npm all rule out UTF-8 for one bad byte, and would then garble every good letter.
  const letters = bytes.toString('utf8', start, start + 8 * SAMPLE_BYTES).match(/\P{ASCII}/gu) ?? []
  const isDamagedUtf8 = letters.filter((letter) => letter !== '\ufffd').length > letters.length / 2
  return (!isDamagedUtf8 && detect(bytes.subarray(start, start + SAMPLE_BYTES))) || 'UTF-8'
}

/** `TextDecoder` does not know UTF-32. */
function decodeAs(encoding: string, bytes: Buffer): string {
  if (!encoding.startsWith('UTF-32')) return new TextDecoder(encoding).decode(bytes)
  const read = (at: number): number => (encoding === 'UTF-32LE' ? bytes.readUInt32LE(at) : bytes.readUInt32BE(at))
  let text = ''
  for (let at = 0; at < bytes.length; at += 4) text += String.fromCodePoint(read(at))
  return text.replace(/^\ufeff/, '')
}
