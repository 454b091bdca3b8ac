import { existsSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { createClient } from '../../base/cli/client.ts'
import { advise, type Io } from '../../base/cli/io.ts'
import { writeOutput } from '../../base/cli/output.ts'
import { resolvePaths, type Paths } from '../../base/config/paths.ts'
import { openNodeKey, passphraseFrom, sealOf } from '../../base/sealing/node-key.ts'
import { formatNodeKey, readKeyFile } from '../../base/storage/key-file.ts'
import { readOptional } from '../../base/storage/files.ts'
import { ArchiveReader, fileRow, LOCAL_FILE } from './archive.ts'
import type { Row } from './frames.ts'
import { mergedConfig } from '../../base/config/node-config.ts'
import { backupDocument, backupText, keyText, reportIncomplete } from './report.ts'
import { makeBackup, noteBackup } from './routes.ts'
import { checkKey, verifiedFrames } from './verify.ts'

export interface BackupFlags {
  /** True only if it was asked for, which also unseals a sealed key. */
  secrets?: boolean
  content?: boolean
  stale?: boolean
}

interface OwnKey {
  key: Ed25519PrivateKey
  /** What the backup holds of it. */
  text: string
}

const WITHOUT_KEY = 'To make a backup without the key and the local data, add --no-secrets'
const AT_THE_NODE = `run the command on the machine of that node, with its --path. ${WITHOUT_KEY}`

/** Writes the backup that the node streams, and verifies it on the way. The file appears only when it is whole and synced. */
export async function download(io: Io, output: string, flags: BackupFlags): Promise<void> {
  const { secrets = true, content = true, stale = false } = flags
  const paths = resolvePaths({ path: io.flags.path, env: io.env })
  const client = createClient(io)
  // A node that does not run is reported before a passphrase is asked for.
  await client.url()
  const own = secrets ? await readOwnKey(io, paths, flags.secrets === true) : undefined
  const served = client.bytes(makeBackup, { content, stale, stores: secrets }, { isLent: true })
  const reader = new ArchiveReader()
  const chunks = verifiedCopy(served, reader, own, paths)
  const isStdoutFree = await writeOutput(io, output, chunks, { mode: 0o600, isDurable: true })
  const { contents } = reader
  const hasAllContent = content && !stale && contents.summary.incompletePins === 0
  await client
    .ask(noteBackup, { created: contents.header.created, secrets, content: hasAllContent })
    .catch((error: unknown) => io.note(`the backup is written, but the node has not noted it: ${messageOf(error)}`))
  if (isStdoutFree) await io.document(backupDocument(contents), () => backupText(contents))
  else advise(io, `The node’s key is ${keyText(own?.text)}.`)
  reportIncomplete(io, contents)
}

/** A passphrase goes with the node to any machine, so such a key stays sealed. A TPM does not. */
async function readOwnKey(io: Io, paths: Paths, mayUnseal: boolean): Promise<OwnKey> {
  if (!existsSync(paths.key))
    throw new CodedError(
      'E_KEY_MISSING',
      `the API never serves the node key, and there is no key file at ${paths.key}`,
      {
        hint: AT_THE_NODE,
      },
    )
  const seal = mayUnseal ? undefined : await sealOf(paths.key)
  if (seal?.with === 'tpm')
    throw new CodedError('E_KEY_SEALED', 'the node key is sealed with a TPM, so no other machine could restore it', {
      hint: `add --secrets, which writes the key unencrypted, and keep the file away from this machine. ${WITHOUT_KEY}`,
    })
  const key = await openNodeKey(paths.key, passphraseFrom(io)).catch((cause: unknown) => {
    if (!(cause instanceof CodedError)) throw cause
    throw new CodedError(cause.code, cause.message, { hint: `${cause.hint ?? 'try again'}. ${WITHOUT_KEY}`, cause })
  })
  return { key, text: seal === undefined ? formatNodeKey(key) : await readKeyFile(paths.key) }
}

/** Passes each frame on after it has been checked, and the signature only when the whole backup has been. */
async function* verifiedCopy(
  served: AsyncIterable<Uint8Array>,
  reader: ArchiveReader,
  own: OwnKey | undefined,
  paths: Paths,
): AsyncGenerator<Uint8Array> {
  for await (const { encoded } of verifiedFrames(served, undefined, reader)) {
    if (own !== undefined && reader.header.peerId !== own.key.publicKey.toString())
      throw new CodedError('E_BACKUP_FOREIGN', `${paths.key} is not the key of the node that was asked`, {
        hint: AT_THE_NODE,
      })
    yield* encoded
  }
  const ending = await reader.ending(own && { files: await readSecrets(own, paths), key: own.key })
  checkKey(reader.contents)
  yield* ending
}

/** The secrets are read from the disk and never travel through the API. */
async function readSecrets(own: OwnKey, paths: Paths): Promise<Row[]> {
  const rows: Row[] = []
  for (const folder of ['', 'update/'].filter((name) => existsSync(join(paths.root, name))))
    for (const name of (await readdir(join(paths.root, folder))).map((file) => folder + file))
      if (LOCAL_FILE.test(name)) rows.push([Buffer.from(name), await readFile(join(paths.root, name))])
  const config = (await mergedConfig(paths.config)) ?? (await readOptional(paths.config))
  return [...rows, ...(config ? [fileRow('config', config)] : []), fileRow('key', Buffer.from(own.text))]
}
