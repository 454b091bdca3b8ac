import type { Ed25519PrivateKey } from '@libp2p/interface'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { createClient } from '../../base/cli/client.ts'
import { advise, type Io } from '../../base/cli/io.ts'
import { writeOutput } from '../../base/cli/output.ts'
import { resolvePaths, type Paths } from '../../base/config/paths.ts'
import { openNodeKey, passphraseFrom } from '../../base/sealing/node-key.ts'
import { formatNodeKey } from '../../base/storage/key-file.ts'
import { readOptional } from '../../base/storage/files.ts'
import { ArchiveReader, fileRow } from './archive.ts'
import { encodeFrames, type Frame } from './frames.ts'
import { mergedConfig } from '../../base/config/node-config.ts'
import { backupDocument, backupText, reportIncomplete } from './report.ts'
import { makeBackup, noteBackup } from './routes.ts'

export interface BackupFlags {
  secrets?: boolean
  content?: boolean
  stale?: boolean
}

/** Writes the backup that the node streams, and checks it on the way. The file appears only when it is whole and synced. */
export async function download(io: Io, output: string, flags: BackupFlags): Promise<void> {
  const { secrets = false, content = false, stale = false } = flags
  const paths = resolvePaths({ path: io.flags.path, env: io.env })
  const key = secrets ? await openNodeKey(paths.key, passphraseFrom(io)) : undefined
  const client = createClient(io)
  const served = client.bytes(makeBackup, { content, stale, stores: secrets })
  const reader = new ArchiveReader()
  const chunks = checked(key === undefined ? served : encodeFrames(withSecrets(served, key, paths), key), reader)
  const isStdoutFree = await writeOutput(io, output, chunks, { mode: 0o600, isDurable: true })
  const { contents } = reader
  await client
    .ask(noteBackup, { created: contents.header.created, secrets, content })
    .catch((error: unknown) => io.note(`the backup is whole, but the node has not noted it: ${messageOf(error)}`))
  if (isStdoutFree) await io.document(backupDocument(contents), () => backupText(contents))
  if (!secrets)
    advise(io, 'To continue the same mesh, a restore also needs the key: add --secrets, or keep `kairos key export`.')
  reportIncomplete(io, contents)
}

/** The secrets are read from the disk and never travel through the API. The file is then signed again. */
async function* withSecrets(
  served: AsyncIterable<Uint8Array>,
  key: Ed25519PrivateKey,
  paths: Paths,
): AsyncGenerator<Frame> {
  const reader = new ArchiveReader()
  for await (const frame of reader.frames(served)) {
    if (reader.header.peerId !== key.publicKey.toString())
      throw new CodedError('E_BACKUP_FOREIGN', `${paths.key} is not the key of the node that was asked`, {
        hint: 'run `kairos backup --secrets` on the machine of that node, with its --path',
      })
    yield frame
  }
  const config = (await mergedConfig(paths.config)) ?? (await readOptional(paths.config))
  const rows = [fileRow('key', Buffer.from(formatNodeKey(key))), ...(config ? [fileRow('config', config)] : [])]
  yield { section: 'files', rows }
}

/** Passes bytes on after the reader has taken them, and throws what the reader finds. */
async function* checked(chunks: AsyncIterable<Uint8Array>, reader: ArchiveReader): AsyncGenerator<Uint8Array> {
  const taken: Uint8Array[] = []
  async function* noted(): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      taken.push(chunk)
      yield chunk
    }
  }
  for await (const _ of reader.frames(noted())) yield* taken.splice(0)
  yield* taken
}
