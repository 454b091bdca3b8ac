import { detect } from 'chardet'
import { decoderFor, textIn } from '../../../base/text/decode.ts'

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

/** Nobody can be asked to save a file again, so a library guesses the encoding of one that is not plain text. */
export function decode(bytes: Buffer): Decoded {
  let text: string
  try {
    text = textIn(bytes) ?? decodeAs(detect(bytes.subarray(0, SAMPLE_BYTES)) ?? 'UTF-8', bytes)
  } catch {
    // Only a byte order mark claims that such a file is text.
    return { skipped: decoderFor(bytes).encoding === 'utf-8' ? 'binary' : 'malformed' }
  }
  const sample = text.slice(0, SAMPLE_BYTES)
  const controls = sample.match(CONTROLS)?.length ?? 0
  const isBinary = sample.includes('\0') || controls > 1 + sample.length / 100
  return isBinary ? { skipped: 'binary' } : { text }
}

/** `TextDecoder` does not know UTF-32. */
function decodeAs(encoding: string, bytes: Buffer): string {
  if (!encoding.startsWith('UTF-32')) return new TextDecoder(encoding).decode(bytes)
  const read = (at: number): number => (encoding === 'UTF-32LE' ? bytes.readUInt32LE(at) : bytes.readUInt32BE(at))
  let text = ''
  for (let at = 0; at < bytes.length; at += 4) text += String.fromCodePoint(read(at))
  return text.replace(/^\ufeff/, '')
}
