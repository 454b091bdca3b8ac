import { hintOf } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import type { Io } from '../../../base/cli/io.ts'
import { printable } from '../../../base/cli/text.ts'

/** Prints a single result as a document, and one of several results as a row. */
export type Show = Io['document']

/** Continues after a failure, and names the pin that failed. */
export async function each(io: Io, texts: string[], act: (text: string, show: Show) => Promise<void>): Promise<void> {
  if (texts.length === 1) return act(texts[0]!, io.document)
  const failed: unknown[] = []
  for (const text of texts) {
    try {
      await act(text, io.row)
    } catch (error) {
      if (io.signal.aborted || codeOf(error) === 'E_PARAMETER') throw error
      failed.push(error)
      if (!io.flags.json) io.stderr.write(`${printable(`${text}: ${messageOf(error)}`)}\n`)
    }
  }
  if (failed.length === 0) return
  const [first] = failed
  const message = `${failed.length} of ${texts.length} failed, the others are done; the first: ${messageOf(first)}`
  throw new CodedError(codeOf(first), message, { hint: first instanceof CodedError ? hintOf(first) : undefined })
}
