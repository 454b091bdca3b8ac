import { z } from 'zod'
import { parseVerifierKey } from '../../../consensus/tlog/index.ts'

/** Together with the mesh's witnesses and the node itself, these stay within the limit of signatures on a note. */
const MAX_WITNESSES = 16

const witness = z.strictObject(
  {
    url: z
      .string()
      .refine(isPlainUrl, { error: 'a URL such as https://witness.example/w' })
      .describe('The URL that the witness’s operator gives for checkpoints; `/add-checkpoint` is appended.'),
    key: z
      .string()
      .refine((text) => parseVerifierKey(text)?.kind === 'timed', {
        error: 'the verifier key of a witness, NAME+ID+KEY',
      })
      .describe('Its verifier key.'),
  },
  { error: '{url: URL, key: NAME+ID+KEY}' },
)

export const section = z
  .strictObject({
    keep_s: z.number().min(0).default(0).describe('How long entries are kept; 0 sets no limit on their age.'),
    observe_s: z
      .number()
      .min(1)
      .max(86_400)
      .default(600)
      .describe('How often the node reads its journal back and checks it.'),
    max_bytes: z
      .int()
      .min(0)
      .optional()
      .describe(
        'The size beyond which the longest journals on this node lose their oldest entries; 0 sets no limit. The default is 4 GiB, or 0 if an earlier release began the journal.',
      ),
    witnesses: z
      .array(witness)
      .max(MAX_WITNESSES)
      .default([])
      .describe('External witnesses that are asked to sign the journal.'),
  })
  .prefault({})
  .describe('The journal.')

export type JournalConfig = z.output<typeof section>

function isPlainUrl(text: string): boolean {
  if (!URL.canParse(text)) return false
  const { protocol, username, password, search, hash } = new URL(text)
  return /^https?:$/.test(protocol) && username + password + search + hash === ''
}
