import { kairos } from '../../../../../protocols/shared/advice.ts'
import { createClient } from '../../../../base/cli/client.ts'
import { advise } from '../../../../base/cli/io.ts'
import { countArgument, examples, type Register } from '../../../../base/cli/program.ts'
import { printable } from '../../../../base/cli/text.ts'
import { NO_GLYPHS, suggestGlyphs, type Suggestion } from './routes.ts'

const NO_FIT = `no glyph fits; try other words, or list all with ${kairos('glyph ls')}`
const NO_SESSIONS = `there are no sessions to go by; say what you wish, as in ${kairos('glyph suggest calm')}`

/** Adds `kairos glyph suggest`. */
export const register: Register = (glyph, io) => {
  const command = glyph
    .command('suggest [words...]')
    .description('suggest glyphs for a wish in plain words, with the reasons; this is no medical advice')
    .option('-n, --limit <n>', 'the maximum number of suggestions (default: 3)', countArgument(1, 100))
    .action(async (words: string[], { limit }: { limit?: number }) => {
      const document = await createClient(io).ask(suggestGlyphs, { text: words.join(' '), limit })
      const { suggestions, notice } = document
      const lines = io.flags.quiet ? suggestions.map(({ cid }) => cid) : suggestions.flatMap(linesOf)
      if (io.flags.json || lines.length > 0) await io.document(document, () => lines.map(printable).join('\n'))
      else if (notice !== NO_GLYPHS) advise(io, words.length === 0 ? NO_SESSIONS : NO_FIT)
      if (notice !== null) advise(io, printable(notice))
    })
  examples(command, 'kairos glyph suggest "I cannot fall asleep"', 'kairos glyph suggest -n 5 something to focus')
}

function linesOf({ name, symbol, breath, reasons }: Suggestion): string[] {
  return [[symbol, name, breath].filter(Boolean).join('  '), ...reasons.map((reason) => `   ${reason}`)]
}
