import { addressOf } from '../../address.ts'
import type { AddRow } from '../../../../../files/content/schemas.ts'
import { BLOCK_BYTES, encodeHeader, paddingOf } from '../../../../../files/content/tar/header.ts'
import type { AddPinRow, PinStatusDocument } from '../../../../../files/pins/schemas.ts'
import { ApiError, queryOf, rowsIn, send as ask } from '../../api.ts'
import { events } from '../../events.ts'
import { outbox } from '../../outbox.ts'
import { t } from '../../words.ts'

/** Something that is dropped in: one file, or a folder with all that it holds. */
export interface Dropped {
  name: string
  /** The files by their paths within the folder. A single file has its own name. */
  files: [path: string, file: File][]
  isFolder: boolean
}

/** An upload and its progress. */
export interface Upload extends Dropped {
  size: number
  sent: number
  /** Set once the cell has agreed on the pin. */
  cid: string | undefined
  /** Its copies, as they were seen last. */
  status: PinStatusDocument | undefined
  error: ApiError | undefined
  /** Whether the browser keeps it until the node answers. */
  waits: boolean
}

/** Lists the dropped items. Browsers expose folders only this way, a hundred entries at a time. */
export async function droppedIn({ items }: DataTransfer): Promise<Dropped[]> {
  const entries = [...items].flatMap((item) => item.webkitGetAsEntry() ?? [])
  return Promise.all(
    entries.map(async (entry) => ({
      name: entry.name,
      files: await filesIn(entry, entry.isDirectory ? '' : entry.name),
      isFolder: entry.isDirectory,
    })),
  )
}

async function filesIn(entry: FileSystemEntry, path: string): Promise<[string, File][]> {
  if (entry.isFile) {
    const file = new Promise<File>((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject))
    return [[path, await file]]
  }
  const reader = (entry as FileSystemDirectoryEntry).createReader()
  const found: [string, File][] = []
  for (;;) {
    const some = await new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject))
    if (some.length === 0) return found
    for (const inner of some) found.push(...(await filesIn(inner, path === '' ? inner.name : `${path}/${inner.name}`)))
  }
}

/** Groups the files from a file dialog. A file in a folder has a path that begins with that folder. */
export function chosenIn(files: readonly File[]): Dropped[] {
  const folder = files[0]?.webkitRelativePath.split('/')[0]
  if (!folder) return files.map((file) => ({ name: file.name, files: [[file.name, file]], isFolder: false }))
  const below = files.map((file): [string, File] => [file.webkitRelativePath.slice(folder.length + 1), file])
  return [{ name: folder, files: below, isFolder: true }]
}

/**
 * Uploads the content and has the cell pin it. Copies are made after that.
 *
 * @param changed - called after each change of `upload`
 */
export function send(upload: Upload, changed: () => void): Promise<void> {
  const { name, files, isFolder } = upload
  const { promise, resolve } = Promise.withResolvers<void>()
  // `fetch` does not report upload progress.
  const request = new XMLHttpRequest()
  const read = () => {
    try {
      take(
        upload,
        rowsIn<AddRow | AddPinRow>(request.responseText.slice(0, request.responseText.lastIndexOf('\n') + 1)),
      )
    } catch (error) {
      upload.error = error as ApiError
    }
    changed()
  }
  const type = isFolder ? 'application/x-tar' : 'application/octet-stream'
  const body = () => (isFolder ? archiveOf(name, files) : files[0]![1])
  request.open('POST', addressOf(pathOf(name)))
  request.setRequestHeader('content-type', type)
  request.upload.addEventListener('progress', ({ loaded, total }) => {
    upload.sent = total === 0 ? 1 : loaded / total
    changed()
  })
  request.addEventListener('progress', read)
  request.addEventListener('load', () => {
    // A proxy may refuse the upload in its own words, or pass on an answer that was cut.
    const isJson = request.getResponseHeader('content-type')?.includes('json') === true
    if (isJson) read()
    else
      upload.error = new ApiError(
        'E_NOT_A_NODE',
        t('The node answered with status {0} and gave no reason.', request.status),
      )
    if (upload.cid === undefined) upload.error ??= broken()
    changed()
  })
  request.addEventListener('error', () => {
    if (events.lostSince === undefined) upload.error = broken()
    else
      void outbox
        .add('file', name, body(), { 'content-type': type })
        .then(
          () => (upload.waits = true),
          (error: ApiError) => (upload.error = error),
        )
        .then(changed)
    changed()
  })
  request.addEventListener('loadend', () => resolve())
  request.send(body())
  return promise
}

const broken = (): ApiError =>
  new ApiError(
    'E_NODE_UNREACHABLE',
    t('The connection to the node was lost.'),
    t('Drop it again; files that have arrived are not sent twice'),
  )

const pathOf = (name: string): string => `/api/v1/add${queryOf({ name, pin: true, pinName: name })}`

/** Sends content that was dropped while the node did not answer. */
export async function sendKept(kept: Response, name: string): Promise<void> {
  const headers = { 'content-type': kept.headers.get('content-type')! }
  const answer = await ask(pathOf(name), { method: 'POST', headers, body: await kept.blob() })
  rowsIn(await answer.text())
}

function take(upload: Upload, rows: readonly (AddRow | AddPinRow)[]): void {
  for (const row of rows) if ('pin' in row) upload.cid = row.pin.cid
}

/** The files stay on the disk until the browser sends them. */
function archiveOf(name: string, files: Dropped['files']): Blob {
  const parts = files.flatMap(([path, file]): BlobPart[] => [
    ...(encodeHeader({ path: `${name}/${path}`, type: '0', size: file.size, link: '' }) as Uint8Array<ArrayBuffer>[]),
    file,
    new Uint8Array(paddingOf(file.size)),
  ])
  return new Blob([...parts, new Uint8Array(2 * BLOCK_BYTES)])
}
