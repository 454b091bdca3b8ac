import { createWriteStream } from 'node:fs'
import { mkdtemp, rename, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import { readSource } from '../../../base/cli/input.ts'
import type { Io } from '../../../base/cli/io.ts'
import { readBytes } from '../../../base/cli/read-text.ts'
import { counted } from '../../../base/cli/text.ts'
import { cellStore } from './cell-store.ts'
import { copy, emptyTally, living, revisionOf, storeSource, type Tally } from './copy.ts'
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
  const source = await storeSource(cell, prefixOf(flags))
  const result = { ...emptyTally(), revision: source.revision }
  const lines = linesOf(source.revision, living(source, prefixOf(flags), result))
  if (file !== undefined && file !== '-') {
    await save(file, lines)
    return report(io, 'exported', result)
  }
  for await (const line of lines) await io.write(line)
  io.note(summary('exported', result))
}

export async function importKeys(io: Io, file: string | undefined, flags: Flags): Promise<void> {
  if ((file === undefined) === (flags.fromEtcd === undefined)) throw usage('give either a file or --from-etcd')
  const cell = cellStore(createClient(io))
  if (file === undefined)
    return report(io, 'imported', await withEtcd(io, flags.fromEtcd!, flags, (etcd) => between(io, etcd, cell, flags)))
  // The file is checked before anything is written, and a pipe can be read only once.
  const found = file === '-' ? undefined : await stat(file).catch(() => undefined)
  const folder = file === '-' || found?.isFIFO() ? await mkdtemp(join(tmpdir(), 'kairos-import-')) : undefined
  try {
    const path = folder === undefined ? file : join(folder, 'keys')
    if (folder !== undefined) await save(path, readSource(io, file))
    const source = await fileSource(file === '-' ? 'the input' : file, () => readSource(io, path))
    const tally = await copy(source, cell, prefixOf(flags), flags.overwrite === true)
    await report(io, 'imported', { ...tally, revision: source.revision })
  } finally {
    if (folder !== undefined) await rm(folder, { recursive: true, force: true })
  }
}

async function between(io: Io, from: KeyStore, to: KeyStore, flags: Flags): Promise<Result> {
  const source = await storeSource(from, prefixOf(flags))
  const tally = await copy(source, to, prefixOf(flags), flags.overwrite === true)
  const now = await revisionOf(from, prefixOf(flags)).catch(() => 0)
  if (now > source.revision) io.note(`${from.name} is now at revision ${now}; its later changes were not copied`)
  return { ...tally, revision: source.revision }
}

/** A regular file appears only when it is whole. Only its owner may read it, because keys often hold secrets. */
async function save(file: string, data: AsyncIterable<string | Uint8Array>): Promise<void> {
  const isRegular = (await stat(file).catch(() => undefined))?.isFile() ?? true
  const partial = isRegular ? `${file}.${process.pid}.partial` : file
  try {
    await pipeline(data, createWriteStream(partial, { mode: 0o600, flush: isRegular }))
    if (isRegular) await rename(partial, file)
  } catch (cause) {
    if (isRegular) await rm(partial, { force: true })
    if (
      cause instanceof CodedError ||
      (!Object.hasOwn(cause as object, 'path') && !/^E(NOSPC|DQUOT|IO)/.test(messageOf(cause)))
    )
      throw cause
    const reason = messageOf(cause).split(',')[0]
    throw new CodedError('E_INVALID_INPUT', `${file} cannot be written: ${reason}`, { hint: 'choose another place' })
  }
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
