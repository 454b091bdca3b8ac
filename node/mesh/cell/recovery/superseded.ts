import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { command, RECOVER, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { writeFileDurable } from '../../../base/storage/files.ts'
import { isMissing, storageError } from '../../../base/storage/storage-error.ts'

const FILE = 'superseded'

/** A later generation of this node's cell. `source` tells the user who reported it. */
export interface Successor {
  readonly number: number
  readonly source: string
}

/**
 * Writes down that the cell has a later generation, so that a restart does not bring the old one back.
 *
 * @returns the error to stop with
 */
export async function noteSuperseded(directory: string, successor: Successor): Promise<CodedError> {
  await writeFileDurable(join(directory, FILE), `${successor.number} ${successor.source}\n`)
  return superseded(successor)
}

/** The file counts even if its text is damaged. @returns undefined if this node knows of no later generation */
export async function readSuperseded(directory: string): Promise<Successor | undefined> {
  const file = join(directory, FILE)
  try {
    const [, number = '1', source = 'another node'] = /^(\d{1,15}) (.+)/.exec(await readFile(file, 'utf8')) ?? []
    return { number: Number(number), source }
  } catch (error) {
    if (isMissing(error)) return undefined
    throw storageError(error, file)
  }
}

/** @throws {CodedError} E_CELL_SUPERSEDED */
export async function refuseSuperseded(directory: string): Promise<void> {
  const successor = await readSuperseded(directory)
  if (successor !== undefined) throw superseded(successor)
}

function superseded({ number, source }: Successor): CodedError {
  return new CodedError(
    'E_CELL_SUPERSEDED',
    `the cell was recovered without this node: ${source} reports generation ${number}, so this node has stopped`,
    {
      hint: suggest`run ${RECOVER} to join that generation. If a stolen node started it, run ${command('recover', ['--stolen', 'NAME'], { if: 'stolen' })}`,
    },
  )
}
