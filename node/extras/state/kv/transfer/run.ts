import { stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { createClient } from '../../../../base/cli/client.ts'
import { readSource } from '../../../../base/cli/input.ts'
import type { Io } from '../../../../base/cli/io.ts'
import { createTemporary, isStdout, keptIn, STDOUT, writeOutput } from '../../../../base/cli/output.ts'
import { readBytes } from '../../../../base/cli/read-text.ts'
import { counted } from '../../../../base/cli/text.ts'
import { cellStore } from './cell-store.ts'
import { advance, copy, emptyTally, living, revisionOf, storeSource, type Tally } from './copy.ts'
import { etcdStore } from './etcd-store.ts'
import { fileSource, linesOf } from './file.ts'
import { Connection } from './grpc.ts'
import type { KeyStore } from './types.ts'

const MAX_PEM_BYTES = 1_048_576

export interface Flags {
  prefix?: string
  overwrite?: true
  fromEtcd?: string
  toEtcd?: string
  cacert?: string
  cert?: string
  key?: string
  user?: string
}

type Result = Tally & { revision: number }

const usage = (message: string): CodedError => new CodedError('E_USAGE', message)
const prefixOf = ({ prefix = '' }: Flags): Buffer => Buffer.from(prefix)

export async function exportKeys(io: Io, file: string | undefined, flags: Flags): Promise<void> {
  const cell = cellStore(createClient(io))
  if (flags.toEtcd !== undefined) {
    if (file !== undefined) throw usage('give either a file or --to-etcd')
    return report(io, 'exported', await withEtcd(io, flags.toEtcd, flags, (etcd) => between(io, cell, etcd, flags)))
  }
  const target = file ?? STDOUT
  const replaces = flags.overwrite === true
  if (!replaces && !isStdout(target) && (await stat(target).catch(() => undefined))?.isFile())
    throw new CodedError('E_EXISTS', `${target} exists`, { hint: 'add --overwrite to replace it' })
  const source = await storeSource(cell, prefixOf(flags))
  const result = { ...emptyTally(), revision: source.revision }
  const lines = linesOf(source.revision, living(source, prefixOf(flags), result))
  // Only its owner may read the file, because keys often hold secrets.
  const isFree = await writeOutput(io, target, lines, { mode: 0o600, isText: true, isDurable: true, replaces })
  if (isFree) await report(io, 'exported', result)
  else io.note(summary('exported', result))
}

export async function importKeys(io: Io, file: string | undefined, flags: Flags): Promise<void> {
  if ((file === undefined) === (flags.fromEtcd === undefined)) throw usage('give either a file or --from-etcd')
  const cell = cellStore(createClient(io))
  if (file === undefined)
    return report(io, 'imported', await withEtcd(io, flags.fromEtcd!, flags, (etcd) => between(io, etcd, cell, flags)))
  // The file is checked before anything is written, and a pipe can be read only once.
  const found = file === '-' ? undefined : await stat(file).catch(() => undefined)
  const folder = file === '-' || found?.isFIFO() ? createTemporary(tmpdir()) : undefined
  try {
    const path = folder === undefined ? file : join(folder.path, 'keys')
    let isRead = folder === undefined
    const open = () => (isRead ? readSource(io, path) : keptIn(path, readSource(io, file)))
    const source = await fileSource(file === '-' ? 'the input' : file, open)
    isRead = true
    const tally = await copy(source, cell, prefixOf(flags), flags.overwrite === true)
    await warnIfBehind(io, cell, flags, source.revision)
    await report(io, 'imported', { ...tally, revision: source.revision })
  } finally {
    await folder?.remove()
  }
}

async function between(io: Io, from: KeyStore, to: KeyStore, flags: Flags): Promise<Result> {
  const source = await storeSource(from, prefixOf(flags))
  const tally = await copy(source, to, prefixOf(flags), flags.overwrite === true)
  const now = await revisionOf(from, prefixOf(flags)).catch(() => 0)
  if (now > source.revision) io.note(`${from.name} is now at revision ${now}; its later changes were not copied`)
  if (now > source.revision) await advance(to, prefixOf(flags), now)
  await warnIfBehind(io, to, flags, Math.max(now, source.revision))
  return { ...tally, revision: source.revision }
}

async function warnIfBehind(io: Io, target: KeyStore, flags: Flags, revision: number): Promise<void> {
  const reached = await revisionOf(target, prefixOf(flags))
  if (reached >= revision) return
  const remedy =
    target.advance === undefined
      ? `restore a snapshot of etcd with \`etcdutl snapshot restore --bump-revision ${revision} --mark-compacted\``
      : `run ${kairos(`kv advance ${revision}`)}, which needs kv.write for all keys`
  const problem = `${target.name} is at revision ${reached}, but clients of the source have seen ${revision}`
  io.note(`warning: ${problem}; restart those clients, or ${remedy}`)
}

async function withEtcd<T>(io: Io, given: string, flags: Flags, work: (etcd: KeyStore) => Promise<T>): Promise<T> {
  const paths = [flags.cacert, flags.cert, flags.key]
  const hasTls = paths.some((path) => path !== undefined)
  const url = URL.parse(given.includes('://') ? given : `${hasTls ? 'https' : 'http'}://${given}`)
  if (url === null || !/^https?:$/.test(url.protocol)) throw usage('give one URL of etcd, such as https://etcd:2379')
  if (hasTls && url.protocol === 'http:') throw usage('--cacert, --cert and --key need a URL with https://')
  if ((flags.cert === undefined) !== (flags.key === undefined)) throw usage('give --cert and --key together')
  const [ca, cert, key] = await Promise.all(paths.map((path) => path && readBytes(io, path, MAX_PEM_BYTES)))
  const connection = new Connection(url.origin, { ca, cert, key }, io.signal)
  try {
    return await work(etcdStore(connection, flags.user ?? io.env['ETCDCTL_USER']))
  } finally {
    connection.close()
  }
}

function summary(verb: string, { keys, leases, expired, revision }: Result): string {
  const left = expired === 0 ? '' : `; left out ${counted(expired, 'expired key')}`
  return `${verb} ${counted(keys, 'key')} and ${counted(leases, 'lease')} of revision ${revision}${left}`
}

const report = (io: Io, verb: string, result: Result): Promise<void> => io.document(result, () => summary(verb, result))
