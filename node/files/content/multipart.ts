import { CodedError } from '../../../protocols/shared/errors.ts'
import { readAtMost } from '../../../protocols/shared/read-bytes.ts'
import { decodeName } from './file-names.ts'
import { formatSeconds } from './file-times.ts'
import type { AddEntry, FileAttributes } from './types.ts'

const MAX_HEAD_BYTES = 16_384
const MAX_LINK_BYTES = 4096
const FILE_NAME = /;\s*filename=(?:"([^"\r]*)"|([^\s;]*))/i
const [LINE_END, HEAD_END] = [Buffer.from('\r\n'), Buffer.from('\r\n\r\n')]

/**
 * Reads files in the multipart format of Kubo, as a stream. The `filename` of a part is its escaped path, and its type
 * says whether it is a directory or a symbolic link. What is left of a file is skipped when the next entry is read.
 *
 * @throws {CodedError} E_PARAMETER, E_PATH_UNSAFE
 */
export async function* readMultipart(source: AsyncIterable<Uint8Array>, type = ''): AsyncGenerator<AddEntry> {
  const boundary = /^multipart\/.*;\s*boundary="?([^";]{1,200})/i.exec(type)?.[1]
  if (boundary === undefined) throw malformed('its Content-Type must be multipart/form-data with a boundary')
  const delimiter = Buffer.from(`\r\n--${boundary}`)
  const input = new Scanner(source)
  await readAtMost(input.until(delimiter), MAX_HEAD_BYTES, 'the text before the first part')
  while (!(await input.startsWith('--'))) {
    const head = (await readAtMost(input.until(HEAD_END), MAX_HEAD_BYTES, 'the head of a part')).toString('latin1')
    const entry = { path: pathIn(head), ...attributesIn(head) }
    const kind = /\r\ncontent-type:\s*([^\s;]+)/i.exec(head)?.[1]?.toLowerCase()
    const content = input.until(delimiter)
    if (kind === 'application/x-directory') yield entry
    else if (kind !== 'application/symlink') yield { ...entry, content }
    else yield { ...entry, link: decodeName(await readAtMost(content, MAX_LINK_BYTES, 'the target of a link')) }
    for await (const _ of content) continue
  }
}

function pathIn(head: string): string {
  const [, quoted, bare = ''] = FILE_NAME.exec(head) ?? []
  const bytes = (quoted ?? bare)
    .replaceAll('+', ' ')
    .replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
  const names = decodeName(Buffer.from(bytes, 'latin1')).split('/')
  if (names.includes('..')) throw new CodedError('E_PATH_UNSAFE', 'a path in the upload contains ..')
  return names.filter((name) => name !== '' && name !== '.').join('/')
}

/** Kubo's clients send them as a query in the name of the part, or in headers of their own. */
function attributesIn(head: string): FileAttributes {
  const read = (name: string, value: string) =>
    new RegExp(`(?:[?&]${name}=|\r\n${name}: *)(${value})`, 'i').exec(head.replace(FILE_NAME, ''))?.[1]
  const [mode, seconds] = [read('mode', '[0-7]{1,12}'), read('mtime', '-?\\d{1,18}')]
  return {
    ...(mode !== undefined && { mode: fromGoMode(Number.parseInt(mode, 8)) }),
    ...(seconds !== undefined && {
      mtime: formatSeconds(BigInt(seconds), Number(read('mtime-nsecs', '\\d{1,9}') ?? 0)),
    }),
  }
}

/** Go keeps the setuid, setgid and sticky bits at the places 23, 22 and 20. */
function fromGoMode(mode: number): number {
  return (mode & 0o777) | ((mode >> 12) & 0o6000) | ((mode >> 11) & 0o1000)
}

function malformed(why: string): CodedError {
  return new CodedError('E_PARAMETER', `the upload cannot be read: ${why}`)
}

class Scanner {
  readonly #source: AsyncIterator<Uint8Array>
  /** The first delimiter has no line before it, so one is supplied. */
  #rest: Buffer = LINE_END

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]()
  }

  async startsWith(text: string): Promise<boolean> {
    while (this.#rest.length < text.length) await this.#fill()
    return this.#rest.toString('latin1', 0, text.length) === text
  }

  /** Yields the bytes before the mark, and skips the mark. A second loop continues where the first one stopped. */
  until(mark: Buffer): AsyncIterable<Uint8Array> {
    let isDone = false
    const next = async (): Promise<IteratorResult<Uint8Array, undefined>> => {
      while (!isDone) {
        const at = this.#rest.indexOf(mark)
        isDone = at >= 0
        const value = this.#rest.subarray(0, isDone ? at : this.#lengthBefore(mark))
        this.#rest = this.#rest.subarray(value.length + (isDone ? mark.length : 0))
        if (value.length > 0) return { done: false, value }
        if (!isDone) await this.#fill()
      }
      return { done: true, value: undefined }
    }
    return { [Symbol.asyncIterator]: () => ({ next }) }
  }

  /** Returns how many of the bytes at hand cannot be the start of the mark. */
  #lengthBefore(mark: Buffer): number {
    const at = this.#rest.indexOf(mark[0]!, Math.max(0, this.#rest.length - mark.length + 1))
    return at < 0 ? this.#rest.length : at
  }

  async #fill(): Promise<void> {
    const { done, value } = await this.#source.next()
    if (done === true) throw malformed('it ends before its last boundary')
    const chunk = Buffer.from(value.buffer, value.byteOffset, value.byteLength)
    this.#rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk])
  }
}
