import { stat } from 'node:fs/promises'
import type { Command } from 'commander'
import type { Advice } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import { readInput } from '../../../base/cli/input.ts'
import { durationArgument } from '../../../base/cli/program.ts'
import { printable } from '../../../base/cli/text.ts'

export interface TrustFlags {
  readonly genesis?: string
  readonly checkpoint?: string
  /** In seconds. */
  readonly trustingPeriod?: number
}

export function trustFlags(command: Command): Command {
  return command
    .option('--genesis <file>', 'trust this genesis file or mesh id instead of the local node')
    .option('--checkpoint <height:cid>', 'trust this epoch instead of the local node; verification starts there')
    .option(
      '--trusting-period <duration>',
      'how long former validators are trusted, as the operators have told you',
      durationArgument,
    )
}

const BASES = {
  genesis: 'is a member of this mesh',
  period: 'is a member of this mesh and knows its trusting period',
  epoch: 'has the same epoch',
  validators: 'trusts the validators that signed the epoch',
  made: 'made this proof',
} as const

/** The node on whose word a proof is believed. */
export interface NodeWord {
  name: string
  basis: keyof typeof BASES
}

export const nodeWordText = ({ name, basis }: NodeWord): string => `the node ${printable(name)}, which ${BASES[basis]}`

/** If the node has only named the mesh, the result is the same as with `--genesis`, and a note tells the user. */
export function nodeWordPairs(word: NodeWord | null | undefined): [string, string][] {
  return word && word.basis !== 'genesis' ? [['trust from', nodeWordText(word)]] : []
}

/** Reads a file or a pipe. It stops one byte past the limit, which is enough to refuse the input. */
export async function readBounded(
  file: string,
  hint: string | Advice,
  signal: AbortSignal = new AbortController().signal,
  maxBytes?: number,
): Promise<Uint8Array> {
  const { MAX_EXPORT_BYTES } = await import('../../../../consensus/light/index.ts')
  const limit = maxBytes ?? MAX_EXPORT_BYTES
  const found = await stat(file)
  if (!found.isFile() && !found.isFIFO()) throw new CodedError('E_LIGHT_FILE', `${file} is not a file`, { hint })
  return new Uint8Array((await readUpTo(readInput(file, signal), limit)).subarray(0, limit + 1))
}
