import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { Faults } from '../csv.ts'
import { normOf, type Example } from '../softmax.ts'
import { Layout, MAX_ANSWERS, MAX_SCORE } from './layout.ts'
import { Key, type Scheme } from './scheme.ts'

/** Sends ciphertexts to the node, and returns its answers. Both are in base64. */
type Exchange = (ciphertexts: string[]) => Promise<string[]>

function* groupsOf<T>(items: readonly T[], size: number): Generator<T[]> {
  for (let at = 0; at < items.length; at += size) yield items.slice(at, at + size)
}

/** Lets the node compute the scores of rows that it cannot read. Nothing is sent if a score could wrap around. */
export async function encryptedScores(
  scheme: Scheme,
  examples: readonly Example[],
  { classes, maxRowNorm }: { classes: number; maxRowNorm: number },
  exchange: Exchange,
): Promise<Float64Array[]> {
  const faults = new Faults()
  for (const { line, inputs } of examples)
    if (normOf(inputs) > Math.min(maxRowNorm, MAX_SCORE))
      faults.add(line, 'the values are too large for an encrypted prediction')
  faults.throwIfAny()
  if (examples.length === 0) return []
  const layout = new Layout(examples[0]!.inputs.length, classes)
  using key = new Key(scheme, layout)
  const scores: Float64Array[] = []
  for (const batch of groupsOf(examples, layout.rows * Math.max(1, Math.floor(MAX_ANSWERS / layout.answers)))) {
    const requests = [...groupsOf(batch, layout.rows)].map((some) => key.encrypt(some.map(({ inputs }) => inputs)))
    const answers = await exchange(requests.map((bytes) => bytes.toBase64()))
    const decoded = answers.map((text) => Buffer.from(text, 'base64'))
    const opened = [...groupsOf(decoded, layout.answers)].flatMap((some) => key.decrypt(some) ?? [])
    // A damaged answer does not end the loop, because the node must not learn what a decryption gave.
    if (opened.length === requests.length * layout.rows) scores.push(...opened.slice(0, batch.length))
  }
  if (scores.length === examples.length) return scores
  throw new CodedError('E_ENGINE', 'the encrypted answer of the node is damaged', {
    hint: 'connect with TLS, and do not tell the node’s operator which runs have failed',
  })
}
