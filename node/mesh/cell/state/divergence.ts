import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CID } from 'multiformats/cid'
import type { CommittedEntry } from '../../../../consensus/raft/index.ts'
import { commandCodec, root, type Halt, type Mark } from '../../../../consensus/cell-state/index.ts'
import { ASK_RECOVER, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { writeFileDurable } from '../../../base/storage/files.ts'
import { storageError } from '../../../base/storage/storage-error.ts'

const FILE = 'diverged'

/** Explains why this node cannot apply `entry`. */
export function haltOf(halt: Halt, entry: CommittedEntry, marks: readonly Mark[]): CodedError {
  const what = `this node cannot apply entry ${entry.index} of its cell as the others do, and stops`
  if (halt === 'E_STATE_DIVERGED') return new CodedError(halt, `${what}: ${differenceOf(entry, marks)}`)
  const hint =
    halt === 'E_COMMAND_VERSION'
      ? 'install the release that the other members run'
      : 'this is a bug: keep the store for a report, and let the node rejoin with an empty one'
  return new CodedError(halt, what, { hint })
}

function differenceOf({ data }: CommittedEntry, marks: readonly Mark[]): string {
  const command = commandCodec.decode(data)
  if (command.type !== 'checkpoint') return 'its state differs'
  const { index, root: wanted } = command
  const mark = marks.find((one) => one.index === index)
  const own = mark === undefined ? 'not kept' : root(mark.tree).toString()
  return `at index ${index} the root of its state is ${own}, and the leader's ${CID.decode(wanted).toString()}`
}

/**
 * Records a divergence durably, so that a restart cannot bring the diverged node back.
 *
 * @returns the error to stop with
 */
export async function noteDivergence(directory: string, message: string): Promise<CodedError> {
  await writeFileDurable(join(directory, FILE), `${message}\n`)
  return diverged(directory, message)
}

/** @throws {CodedError} E_STATE_DIVERGED when this store was found to differ from its cell's */
export async function refuseDiverged(directory: string): Promise<void> {
  const file = join(directory, FILE)
  const message = await readFile(file, 'utf8').catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return undefined
    throw storageError(error, file)
  })
  if (message !== undefined) throw diverged(directory, message.trim())
}

/** The hint covers both cases: this node's state is wrong, or the leader's is. */
function diverged(directory: string, message: string): CodedError {
  return new CodedError('E_STATE_DIVERGED', message, {
    hint: suggest`run ${ASK_RECOVER}, and keep the old ${directory} for a report. If most members stopped like this, the leader was wrong: stop it, remove ${join(directory, FILE)} on the others, start them, and take it out with ${kairos('member rm', '')}`,
  })
}
