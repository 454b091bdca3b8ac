import { MAX_STRETCHES, stretchCodec, stretchLabel } from '../../../../protocols/journal/stretches.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'
import type { Trimmable } from '../size-limit.ts'
import { encodeSummary } from '../summary.ts'
import { createPart, type Part } from './parts.ts'
import { Stretch } from './stretch.ts'

export const summedLabel = stretchLabel.extend({ sum: bytes(88) })
const labelCodec = defineCodec('archived stretch', 2048, summedLabel)

export const summarize = ({ label, sum }: Stretch) => ({ ...label, sum: encodeSummary(sum) })

/** The stretches that this node has taken over from other disks, because none of its journals and copies has them. */
export class Archive {
  readonly #rows: Sublevel
  readonly #parts = new Map<string, Part>()

  constructor(rows: Sublevel) {
    this.#rows = rows
  }

  get parts(): Part[] {
    return [...this.#parts.values()]
  }

  async open(): Promise<void> {
    for await (const [key, label] of this.#rows.entries({ gte: 'l/', lt: 'l0' }))
      this.#note(Buffer.from(key).toString().slice(2), label)
  }

  /** @throws {CodedError} E_JOURNAL_FULL */
  async add(stretch: Stretch): Promise<Part> {
    if (this.#parts.size >= MAX_STRETCHES / 2)
      throw new CodedError('E_JOURNAL_FULL', 'this node has no room for more stretches of earlier journals', {
        hint: 'limit their age with journal.keep_s',
      })
    const label = summarize(stretch)
    const [id, value] = [`${label.origin}/${label.from}/${label.root.toHex()}`, labelCodec.encode(label)]
    await this.#rows.batch([
      { type: 'put', key: `l/${id}`, value },
      { type: 'put', key: `s/${id}`, value: stretchCodec.encode(stretch.data) },
    ])
    return this.#note(id, value)
  }

  async drop(isUnwanted: (part: Part) => Promise<boolean> | boolean): Promise<void> {
    for (const [id, part] of this.#parts)
      if ((await isUnwanted(part)) && this.#parts.delete(id))
        await this.#rows.batch(['l', 's'].map((kind): Write => ({ type: 'del', key: `${kind}/${id}` })))
  }

  /** The size limit treats the stretches of one origin as one journal. */
  listTrimmable(): Trimmable[] {
    return Array.from(
      Map.groupBy(this.parts, (part) => part.origin),
      ([origin, parts]) => ({
        first: Math.min(...parts.map(({ from }) => from)),
        size: Math.max(...parts.map(({ to }) => to)),
        pruneTo: (index) => this.drop((part) => part.origin === origin && part.to <= index),
      }),
    )
  }

  #note(id: string, label: Uint8Array): Part {
    const part = createPart(labelCodec.decode(label), async () => {
      const stored = await this.#rows.get(`s/${id}`)
      if (stored === undefined) throw new CodedError('E_JOURNAL_EMPTY', 'these entries have just been pruned')
      return new Stretch(stretchCodec.decode(stored))
    })
    this.#parts.set(id, part)
    return part
  }
}
