import { createInterface } from 'node:readline/promises'
import { Writable } from 'node:stream'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Io } from '../cli/io.ts'
import { readText } from '../cli/read-text.ts'
import { withOrderlyEnd } from '../cli/termination.ts'

const VARIABLE = 'KAIROS_PASSPHRASE_FILE'
const MAX_BYTES = 1024
const MIN_CHARS = 12

/** Reads the passphrase from the file that the environment names, or else from the terminal. */
export function askPassphrase(given: Io, prompt = 'Passphrase of the node key: '): Promise<string> {
  return withOrderlyEnd(given, async (io) => {
    const file = io.env[VARIABLE]
    if (file) return (await readText(io, file, MAX_BYTES)).replace(/\r?\n$/, '')
    if (io.stdin.isTTY === true && io.stderr.isTTY === true) return askTerminal(io, prompt)
    throw new CodedError('E_KEY_SEALED', 'the node key needs a passphrase, and there is no terminal to prompt for it', {
      hint: `set ${VARIABLE} to a file or pipe that holds it, or to - for standard input`,
    })
  })
}

/** A person must type a new passphrase twice. */
export async function choosePassphrase(io: Io): Promise<string> {
  const passphrase = await askPassphrase(io, 'New passphrase: ')
  if ([...passphrase].length < MIN_CHARS)
    throw new CodedError('E_INVALID_INPUT', `the passphrase has fewer than ${MIN_CHARS} characters`, {
      hint: 'a thief can try passphrases without limit, so choose five or more random words',
    })
  if (io.env[VARIABLE] || passphrase === (await askPassphrase(io, 'Repeat it: '))) return passphrase
  throw new CodedError('E_INVALID_INPUT', 'the two passphrases differ', { hint: 'nothing was changed; try again' })
}

async function askTerminal(io: Io, prompt: string): Promise<string> {
  // In raw mode only readline echoes, and its output is dropped.
  const output = new Writable({ write: (_chunk, _encoding, done) => done() })
  const lines = createInterface({ input: io.stdin, output, terminal: true, historySize: 0 })
  const closed = new Promise<undefined>((resolve) => lines.once('close', () => resolve(undefined)))
  io.stderr.write(prompt)
  try {
    const answer = await Promise.race([lines.question('', { signal: io.signal }).catch(() => undefined), closed])
    if (answer !== undefined) return answer
    throw new CodedError('E_INTERRUPTED', 'no passphrase was given')
  } finally {
    lines.close()
    io.stderr.write('\n')
  }
}
