/** Writes the files of recovery keys for the command line. */
import { realpath, rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { CodedError, plainReasonOf } from '../../../../../protocols/shared/errors.ts'
import type { Client } from '../../../../base/cli/client.ts'
import type { Io } from '../../../../base/cli/io.ts'
import { isStdout, refuseExisting, writeNew } from '../../../../base/cli/output.ts'
import { printable } from '../../../../base/cli/text.ts'
import { syncDirectory } from '../../../../base/storage/files.ts'
import { isWithin } from './paths.ts'
import { listFolders } from './routes.ts'
import { fileOfStdout } from '../../../../base/system/output.ts'

const isFile = (file: string | undefined): file is string => file !== undefined && !isStdout(file)

/** Makes sure, before a key exists, that it can be saved. A key inside a folder would be sent to every reader. */
export async function checkKeyPlace(client: Client, file: string | undefined, added?: string): Promise<void> {
  const directories = added === undefined ? [] : [await realpath(added).catch(() => added)]
  if (isFile(file) || added === undefined)
    directories.push(...(await client.ask(listFolders, {})).folders.map(({ directory }) => directory))
  const place =
    (await (isFile(file) ? realpath(dirname(resolve(file))) : fileOfStdout(directories)).catch(() => '')) ?? ''
  const folder = directories.find((directory) => place === resolve(place) && isWithin(place, directory))
  if (folder !== undefined)
    throw new CodedError('E_FOLDER_PATH', `the recovery key would be written into the folder in ${folder}`, {
      hint: 'give --key-file with a file outside every folder',
    })
  if (!isFile(file)) return
  await refuseExisting(
    file,
    'the file may hold the only copy of a key, so it is never overwritten; name another --key-file',
  )
  await writeNew(file, [Buffer.from('\n')], 0o600).catch((error: unknown) => {
    throw new CodedError('E_FOLDER_PATH', `the key file ${file} cannot be created (${plainReasonOf(error)})`, {
      hint: 'name a new file in a directory that you may write to',
    })
  })
  await rm(file)
}

/** Saves a new key, or prints it. A key that cannot be saved is printed too, because there is no other copy. */
export async function deliverKey(
  io: Io,
  file: string | undefined,
  answer: { recoveryKey: string; warnings: string[] },
  text: string,
): Promise<void> {
  const advice = 'Keep the recovery key away from this machine. It opens every file, and Kairos keeps no copy.'
  if (io.flags.json === undefined) for (const line of [...answer.warnings, advice]) io.note(printable(line))
  if (!isFile(file)) return io.document(answer, () => text)
  try {
    await writeNew(file, [Buffer.from(`${text}\n`)], 0o600, true)
    await syncDirectory(dirname(resolve(file)))
  } catch (error) {
    await io.document(answer, () => text)
    throw new CodedError('E_FOLDER_PATH', `the key was made, but ${file} cannot be written (${plainReasonOf(error)})`, {
      hint: 'save the key that is printed above',
    })
  }
  const saved = { ...answer, recoveryKey: undefined, keyFile: resolve(file) }
  return io.document(saved, () => printable(`The recovery key is in ${file}.`))
}
