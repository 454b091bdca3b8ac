/** Sends files to the node. The uploads belong to the page, so they go on when their room is left. */
import type { DocumentOf } from '../../../../../../base/http/route.ts'
import type { AddRow } from '../../../../../../files/content/schemas.ts'
import { BLOCK_BYTES, encodeHeader, paddingOf } from '../../../../../../files/content/tar/header.ts'
import type { addFolderFile } from '../../../../../files/folders/device/routes.ts'
import type { AddPinRow, PinStatusDocument } from '../../../../../../files/pins/schemas.ts'
import { addressOf } from '../../address.ts'
import { ApiError, isAway, queryOf, refusalOf, rowsIn, send } from '../../api.ts'
import { events } from '../../events.ts'
import { guardPage } from '../../leaving.ts'
import { outbox } from '../../outbox.ts'
import { t } from '../../words.ts'
import type { Dropped } from './dropped.ts'
import { folderPath } from './listing.ts'
import type { Place } from './places.ts'

const [BYTES_TYPE, TAR_TYPE] = ['application/octet-stream', 'application/x-tar']

export interface Upload extends Dropped {
  /** A directory of a private folder. Without one, the upload is pinned. */
  into: Place | undefined
  size: number
  /** From 0 to 1. */
  sent: number
  /** `pending` waits on the node for a quorum, and `queued` waits in this browser for the node. */
  state: 'sending' | 'kept' | 'pending' | 'queued' | 'ignored' | 'failed'
  cancelling: AbortController
  cid?: string
  /** The copies of its pin, as they were seen last. */
  status?: PinStatusDocument
  /** Its name in the folder. */
  savedAs?: string
  /** What else the person should know about the result. */
  note?: string
  error?: ApiError
}

class Uploads extends EventTarget {
  all: Upload[] = []
  /** The size chooses the lane. Equal content is thus never pinned twice at once, which would lose one of its names. */
  readonly #lanes = [Promise.resolve(), Promise.resolve()]

  /** Resolves when each upload has ended, in whatever way. */
  async add(dropped: readonly Dropped[], into: Place | undefined): Promise<Upload[]> {
    const added = dropped.map((one): Upload => {
      const size = one.files.reduce((sum, [, file]) => sum + (file?.size ?? 0), 0)
      return { ...one, into, size, sent: 0, state: 'sending', cancelling: new AbortController() }
    })
    this.all = [...added, ...this.all]
    this.changed()
    const ended = added.map((upload) => {
      const lane = upload.size % this.#lanes.length
      return (this.#lanes[lane] = this.#lanes[lane]!.then(() => this.#send(upload)))
    })
    await Promise.all(ended)
    return added
  }

  async #send(upload: Upload): Promise<void> {
    try {
      upload.state = await (upload.into === undefined ? pin(upload) : write(upload, upload.into))
    } catch (error) {
      Object.assign(upload, { state: 'failed', error: refusalOf(error) })
    }
    this.changed()
  }

  forget(isMeant: (upload: Upload) => boolean): void {
    this.all = this.all.filter((upload) => !isMeant(upload))
    this.changed()
  }

  changed(): void {
    this.dispatchEvent(new Event('change'))
  }
}

export const uploads = new Uploads()
guardPage(() => uploads.all.some(({ state }) => state === 'sending'))

const broken = (): ApiError =>
  new ApiError('E_NODE_UNREACHABLE', t('The connection to the node was lost.'), t('Add it again when the node is back'))

/** `fetch` does not report the progress of an upload. @returns the rows of the answer, or its one document */
function post<T>(path: string, type: string, body: Blob, { signal }: AbortController, sent: (share: number) => void) {
  const request = new XMLHttpRequest()
  return new Promise<void>((resolve, reject) => {
    const cancel = () => (request.abort(), reject(new ApiError('E_ABORTED', t('The upload was cancelled.'))))
    if (signal.aborted) return cancel()
    signal.onabort = cancel
    request.open('POST', addressOf(path))
    request.setRequestHeader('content-type', type)
    request.upload.addEventListener('progress', ({ loaded, total }) => {
      sent(total === 0 ? 1 : loaded / total)
      uploads.changed()
    })
    request.addEventListener('load', () => resolve())
    request.addEventListener('error', () => reject(broken()))
    request.send(body)
  }).then((): T[] => {
    // A proxy may refuse the upload in its own words, or pass on an answer that was cut.
    if (request.getResponseHeader('content-type')?.includes('json') !== true)
      throw new ApiError('E_NOT_A_NODE', t('The node answered with status {0} and gave no reason.', request.status))
    try {
      return rowsIn<T>(request.responseText)
    } catch (error) {
      throw error instanceof SyntaxError ? broken() : error
    }
  })
}

/** The node notes the name beside those that the content has already. It takes `file` and `stdin` for no names. */
const pathOf = (name: string): string =>
  `/api/v1/add${queryOf({ name, pin: true, pinName: /^(file|stdin)$/.test(name) ? name : undefined })}`

async function pin(upload: Upload): Promise<Upload['state']> {
  const { name, files, isFolder, cancelling } = upload
  const [type, body] = isFolder ? [TAR_TYPE, archiveOf(files)] : [BYTES_TYPE, files[0]![1]!]
  try {
    for (const row of await post<AddRow | AddPinRow>(
      pathOf(name),
      type,
      body,
      cancelling,
      (to) => (upload.sent = to),
    )) {
      if (!('pin' in row || 'pending' in row)) continue
      upload.cid = ('pin' in row ? row.pin : row.pending).cid
      const setName = 'pin' in row ? row.pin.version?.setName : undefined
      if (setName !== undefined)
        upload.note = t(
          'The readers of {0} still get its earlier version. `kairos name set {0} {1}` publishes this one.',
          setName,
          upload.cid,
        )
      return 'pin' in row ? 'kept' : 'pending'
    }
  } catch (error) {
    if (!isAway(error) || events.lostSince === undefined) throw error
    await outbox.add('file', name, body, { 'content-type': type })
    return 'queued'
  }
  throw broken()
}

/** What is meant for a private folder never waits in the browser's store, which is not encrypted. */
async function write(upload: Upload, into: Place): Promise<Upload['state']> {
  let [bytes, renamed, ignored] = [0, 0, 0]
  for (const [below, file = new Blob()] of upload.files) {
    const path = [...into.path, below].join('/')
    const sent = (share: number) => (upload.sent = (bytes + share * file.size) / (upload.size || 1))
    const address = folderPath(into, 'content') + queryOf({ path })
    const [answer] = await post<DocumentOf<typeof addFolderFile>>(
      address,
      BYTES_TYPE,
      file,
      upload.cancelling,
      sent,
    ).catch((error) => {
      if (upload.savedAs !== undefined) upload.note = t('The files that had arrived by then are in the folder.')
      throw error
    })
    if (answer === undefined) throw broken()
    upload.savedAs = answer.path.split('/')[into.path.length]!
    ignored += Number(answer.isIgnored === true)
    renamed += Number(answer.path !== path)
    bytes += file.size
  }
  if (renamed > 0)
    upload.note = upload.isFolder
      ? t('Files that got a number, because their names were taken: {0}.', renamed)
      : t('Its name was taken, so it is called {0}.', upload.savedAs)
  if (ignored === 0) return 'kept'
  const isWhole = ignored === upload.files.length
  const left = isWhole
    ? t('The folder’s rules leave it out. It lies on the node’s machine, and is not synced.')
    : t('Files that the folder’s rules leave out, and that are not synced: {0}.', ignored)
  upload.note = `${upload.note ?? ''} ${left}`
  return isWhole ? 'ignored' : 'kept'
}

/** Sends content that was dropped while the node did not answer. */
export async function sendKept(kept: Response, name: string): Promise<void> {
  const headers = { 'content-type': kept.headers.get('content-type')! }
  const answer = await send(pathOf(name), { method: 'POST', headers, body: await kept.blob() })
  rowsIn(await answer.text())
}

/** The files stay on the disk until the browser sends them. */
function archiveOf(files: Dropped['files']): Blob {
  const parts = files.flatMap(([path, file]): BlobPart[] => {
    const entry = { path: path.replace(/\/$/, ''), type: file ? '0' : '5', size: file?.size ?? 0, link: '' }
    const header = encodeHeader(entry) as Uint8Array<ArrayBuffer>[]
    return file ? [...header, file, new Uint8Array(paddingOf(file.size))] : header
  })
  return new Blob([...parts, new Uint8Array(2 * BLOCK_BYTES)])
}
