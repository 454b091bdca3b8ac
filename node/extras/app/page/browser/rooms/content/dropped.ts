/** Reads what a person has dropped or chosen. */

/** One file, or a directory with all that it holds. */
export interface Dropped {
  name: string
  /** By their paths, which begin with `name`. The path of an empty directory ends with a slash, and has no file. */
  files: [path: string, file: File | undefined][]
  isFolder: boolean
}

const single = (file: File): Dropped => ({ name: file.name, files: [[file.name, file]], isFolder: false })

/** Must be called while the event is handled, because the browser takes the items away afterwards. */
export function droppedIn({ items }: DataTransfer): Promise<Dropped[]> {
  // A file that is on no disk, such as a picture from another page, has no entry.
  const found = [...items].flatMap((item) => item.webkitGetAsEntry() ?? item.getAsFile() ?? [])
  return Promise.all(
    found.map(async (one) =>
      one instanceof File
        ? single(one)
        : { name: one.name, files: await filesIn(one, one.name), isFolder: one.isDirectory },
    ),
  )
}

/** Browsers expose a directory only this way, a hundred entries at a time. */
async function filesIn(entry: FileSystemEntry, path: string): Promise<Dropped['files']> {
  if (entry.isFile)
    return [[path, await new Promise<File>((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject))]]
  const reader = (entry as FileSystemDirectoryEntry).createReader()
  const found: Dropped['files'][] = []
  for (;;) {
    const some = await new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject))
    if (some.length === 0) return found.length === 0 ? [[`${path}/`, undefined]] : found.flat()
    for (const inner of some) found.push(await filesIn(inner, `${path}/${inner.name}`))
  }
}

/** Groups the files from a file dialog. A file in a directory has a path that begins with that directory. */
export function chosenIn(files: readonly File[]): Dropped[] {
  const name = files[0]?.webkitRelativePath.split('/')[0]
  if (!name) return files.map(single)
  return [{ name, files: files.map((file) => [file.webkitRelativePath, file]), isFolder: true }]
}
