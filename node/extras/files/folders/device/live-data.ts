/** Recognises databases and repositories, whose files are valid only together, and says how to sync them safely. */
import { SQLITE_HEADER } from '../sync/open-files.ts'
import type { FolderSync, KnownFiles } from '../sync/ports.ts'
import { childOf } from '../sync/tree.ts'
import type { FolderContents } from './contents.ts'

const NAMED = 3
const REPOSITORIES = new Set(['.git', '.hg', '.svn', '.bzr', '.jj', '_darcs', '.pijul'])
/** A directory with all these names is a bare Git repository. */
const BARE_REPOSITORY = ['HEAD', 'objects', 'refs']
/** These mark the directories of LevelDB or RocksDB, PostgreSQL, MySQL, MongoDB and LMDB. */
const DATA_DIRECTORIES = [['CURRENT', 'LOCK'], ['PG_VERSION'], ['ibdata1'], ['WiredTiger'], ['data.mdb', 'lock.mdb']]
const DATABASE_FILE = /\.(sqlite3?|db3|s3db|duckdb|accdb|lrcat)$/i
/** SQLite and DuckDB keep such a file beside a database that is in use. */
const JOURNAL = /(?<=.)(-wal|-shm|\.wal)$/
/** A file with such a name, or with a `-journal` beside it, is a database only if it begins like one. */
const MAYBE_DATABASE = /\.(db|gnucash)$/i
const MAX_HEADERS = 32

interface Found {
  databases: Set<string>
  repositories: string[]
  candidates: string[]
}

function search(known: KnownFiles, directory: string, found: Found): void {
  const entries = known.children(directory)
  const has = (name: string): boolean => ['file', 'directory'].includes(entries.get(name)?.kind ?? '')
  if (BARE_REPOSITORY.every(has)) return void found.repositories.push(directory || '.')
  if (DATA_DIRECTORIES.some((names) => names.every(has))) return void found.databases.add(directory || '.')
  for (const [name, { kind }] of entries) {
    if (kind === 'directory' && REPOSITORIES.has(name)) found.repositories.push(childOf(directory, name))
    else if (kind === 'directory') search(known, childOf(directory, name), found)
    else if (kind !== 'file') continue
    else if (DATABASE_FILE.test(name)) found.databases.add(childOf(directory, name))
    else if (MAYBE_DATABASE.test(name) || entries.has(`${name}-journal`))
      found.candidates.push(childOf(directory, name))
    else if (JOURNAL.test(name) && entries.get(name.replace(JOURNAL, ''))?.kind === 'file')
      found.databases.add(childOf(directory, name.replace(JOURNAL, '')))
  }
}

function listed(paths: string[], one: string, many: string): string {
  const more = paths.length > NAMED ? ` and ${paths.length - NAMED} more` : ''
  return `${paths.sort().slice(0, NAMED).join(', ')}${more} ${paths.length === 1 ? `is ${one}` : `are ${many}`}`
}

/** Ignored files are not synced, and get no warning. */
export async function liveDataWarnings(folder: {
  contents: Pick<FolderContents, 'read'> | undefined
  sync: Pick<FolderSync, 'known'>
}): Promise<string[]> {
  const { contents } = folder
  if (contents === undefined) return []
  const found: Found = { databases: new Set(), repositories: [], candidates: [] }
  search(folder.sync.known(), '', found)
  for (const path of found.candidates.slice(0, MAX_HEADERS))
    if ((await contents.read(path, SQLITE_HEADER.length).then(String, () => '')) === SQLITE_HEADER)
      found.databases.add(path)
  const warnings: string[] = []
  if (found.databases.size > 0)
    warnings.push(
      `${listed([...found.databases], 'a database', 'databases')}. A copy that is made while a database is open may be incomplete. It is safe to use it on one device at a time, and to close it and wait for "in sync" on both before you switch. Otherwise list it in .kairosignore, and sync an export`,
    )
  if (found.repositories.length > 0)
    warnings.push(
      `${listed(found.repositories, 'a repository', 'repositories')}. Commands on two devices at once can damage a repository. It is safe to work on one device at a time, and to wait for "in sync" on both before you switch. Otherwise list it in .kairosignore, and use its own push and pull`,
    )
  return warnings
}
