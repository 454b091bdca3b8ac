import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { adviceOf, type Advice } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { checkJournal, corruptLog, LOST_HINT, refuseSuperseded } from '../../../mesh/cell/index.ts'
import { damagedChain, readMemory, damagedWal } from '../../../mesh/chain/index.ts'
import type { Paths } from '../../../base/config/paths.ts'
import { INDEX_DIRECTORY } from '../../../files/content/index.ts'
import { bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import { checkFiles } from '../../../base/storage/check-files.ts'
import { RECOVER_HINT, storageError } from '../../../base/storage/storage-error.ts'

/** Of each database, the newest tables up to this size are compared with their checksums. */
const CHECKED_BYTES = 64 * 1_048_576
const REBUILT = 'start the node; it rebuilds this store when it finds the damage'
const REBUILT_IF_SMALL =
  'start the node; it rebuilds a state of up to 131 072 entries from its spare copy, and otherwise says what to do'

/** Turns what is damaged into the error with which the node refuses to start. */
type Refusal = (what: string) => CodedError
type Check = (directory: string) => Promise<void>

/** Checks the files of a stopped node's stores. It opens no database and changes nothing. */
export async function checkStores({ data, blocks, memory }: Paths): Promise<Finding[]> {
  const [cell, mesh] = [resolve(data, '../cell'), resolve(data, '../mesh')]
  const databases: [directory: string, refusal?: Refusal, checkMore?: Check][] = [
    [data, corrupt(RECOVER_HINT)],
    [memory, corrupt(RECOVER_HINT)],
    [join(cell, 'log'), corruptLog, checkJournal],
    [join(mesh, 'chain'), damagedChain],
    [join(mesh, 'wal'), damagedWal],
    [join(blocks, INDEX_DIRECTORY)],
  ]
  const present = databases.filter(([directory]) => existsSync(directory))
  const looks = [
    ...present.map((database) => checkDatabase(...database)),
    checkCellState(cell),
    readMemory(mesh).then(() => undefined),
    refuseSuperseded(cell).then(() => undefined),
  ]
  const findings = (await Promise.all(looks.map((look) => look.catch(refused)))).filter((one) => one !== undefined)
  if (findings.length > 0) return findings
  return [good('stores', present.length === 0 ? 'there are none yet' : 'no damage was found in their files')]
}

/** The node can rebuild the agreed state from its spare copy, or the copy from the state, but not both. */
async function checkCellState(cell: string): Promise<Finding | undefined> {
  const check = (directory: string) => (existsSync(directory) ? checkDatabase(directory) : undefined)
  const [state, spare] = await Promise.all([check(join(cell, 'state')), check(join(cell, 'blocks'))])
  if (state === undefined) return spare
  if (spare === undefined) return warning('stores', state.message, REBUILT_IF_SMALL)
  const message = `the state of the cell and its spare copy are both damaged: ${state.message}; ${spare.message}`
  throw new CodedError('E_CELL_STATE_CORRUPT', message, { hint: LOST_HINT })
}

/** @param refusal - undefined for a database that the node rebuilds */
async function checkDatabase(directory: string, refusal?: Refusal, checkMore?: Check): Promise<Finding | undefined> {
  try {
    await checkFiles(directory, { checkedBytes: CHECKED_BYTES, isReadOnly: true })
    await checkMore?.(directory)
    return undefined
  } catch (error) {
    if (codeOf(error) !== 'E_STORAGE_CORRUPT') throw storageError(error, directory)
    if (refusal !== undefined) throw refusal(messageOf(error))
    return warning('stores', messageOf(error), REBUILT)
  }
}

function corrupt(hint: string | Advice): Refusal {
  return (what) => new CodedError('E_STORAGE_CORRUPT', what, { hint })
}

function refused(error: CodedError): Finding {
  return bad(
    'stores',
    `${codeOf(error)}: ${messageOf(error)}`,
    adviceOf(error, 'check the file that the message names'),
  )
}
