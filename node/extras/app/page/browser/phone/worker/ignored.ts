/** No device receives a file that the folder's rules ignore, so a phone must not call it saved. */
import { CodedError } from '../../../../../../../protocols/shared/errors.ts'
import { readUpTo } from '../../../../../../../protocols/shared/read-bytes.ts'
import type { Entry, FileEntry } from '../../../../../files/folders/format/listing.ts'
import * as rules from '../../../../../../base/storage/ignore.ts'
import { upFrom } from '../../../../../files/folders/sync/tree.ts'

/**
 * @param top - the entries of the folder's top directory
 * @throws {CodedError} E_FOLDER_IGNORED, also for rules that stop the sync of the devices
 */
export async function refuseIgnored(
  path: string,
  top: [name: string, entry: Entry][],
  read: (file: FileEntry) => AsyncIterable<Uint8Array>,
): Promise<void> {
  const files = top.filter(([name]) => name === rules.IGNORE_FILE || rules.isRuleCopy(name))
  const unusable = new CodedError('E_FOLDER_IGNORED', `${rules.IGNORE_FILE} cannot be read`)
  if (files.length > rules.MAX_RULE_COPIES + 1) throw unusable
  const texts: string[] = []
  for (const [name, entry] of files) {
    if (entry.kind !== 'file' || entry.isLink) continue
    const bytes = await readUpTo(read(entry), rules.MAX_IGNORE_BYTES)
    if (bytes.length > rules.MAX_IGNORE_BYTES) throw unusable
    try {
      texts.push(rules.rulesIn(bytes, name))
    } catch {
      throw unusable
    }
  }
  const ignores = rules.ignoresOfAll(texts)
  if ([...upFrom(path)].some((one) => ignores(one, one !== path)))
    throw new CodedError('E_FOLDER_IGNORED', `${rules.IGNORE_FILE} excludes the file`)
}
