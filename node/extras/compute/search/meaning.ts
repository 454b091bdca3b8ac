import { kairos } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { models } from '../models/index.ts'
import type { Catalog } from './sources/catalog.ts'
import { pack, Probe } from './store/vectors.ts'

const INSTALL = kairos('model pull Xenova/all-MiniLM-L6-v2 --name minilm', '')
const LIST_TIMEOUT_MS = 10_000
const RELIST_MS = 60_000
const QUERY_TIMEOUT_MS = 10_000
const BATCH_TIMEOUT_MS = 300_000
const MAX_QUERY_CHARS = 1000
const TOO_LONG = ['E_MODEL_CONTEXT', 'E_MODEL_INPUT']

export interface Model {
  name: string
  /** The CID, or the name of a configured server's model. Vectors of different models cannot be compared. */
  id: string
}

export function reasonOf(error: unknown): string {
  const hint = error instanceof CodedError ? error.hint : undefined
  return `${messageOf(error)}${hint === undefined ? '' : `; ${hint}`}`
}

const within = (ms: number, signal: AbortSignal): AbortSignal => anySignal([signal, AbortSignal.timeout(ms)])

/** Chooses the embedding model, and turns texts into vectors. */
export class Meaning {
  model: Model | undefined
  readonly #node: NodeContext
  readonly #catalog: Catalog
  readonly #wanted: string | undefined
  #chosen = { among: '', until: Infinity }
  #choosing: Promise<void> | undefined

  constructor(node: NodeContext, catalog: Catalog, wanted: string | undefined) {
    this.#node = node
    this.#catalog = catalog
    this.#wanted = wanted
  }

  /** Why there is no model. */
  get notice(): string | null {
    if (this.model !== undefined || this.#wanted === 'none') return null
    if (this.#wanted === undefined) return `to search by meaning too, run \`${INSTALL}\``
    return `the cell has no model ${this.#wanted}, which search.model names; ${kairos('model ls')} lists the models`
  }

  /** Asks the registry only if the cell's models have changed, so that a cell without models never loads it. */
  look(signal: AbortSignal): Promise<void> {
    return (this.#choosing ??= this.#choose(signal).finally(() => (this.#choosing = undefined)))
  }

  async #choose(signal: AbortSignal): Promise<void> {
    const { models: pinned, namesByCid } = this.#catalog
    const wanted = this.#wanted
    const among = [...pinned].map((cid) => `${cid} ${[...(namesByCid.get(cid) ?? [])]}`).join() + (wanted ?? '')
    if (wanted === 'none' || (among === this.#chosen.among && performance.now() < this.#chosen.until)) return
    this.#chosen = { among, until: performance.now() + RELIST_MS }
    try {
      const rows = among === '' ? [] : await (await this.#node.load(models)).list(within(LIST_TIMEOUT_MS, signal))
      const [row] = rows
        .filter(({ name, task }) => (wanted === undefined ? task === 'embedding' : name === wanted))
        .sort((a, b) => (a.time ?? '').localeCompare(b.time ?? ''))
      this.model = row && { name: row.name, id: row.cid ?? row.name }
      const isSettled = row !== undefined || (wanted === undefined && rows.every(({ cid, format }) => !cid || format))
      if (isSettled) this.#chosen.until = Infinity
    } catch {
      // The last choice stays until the registry answers.
    }
  }

  async probe(model: Model, query: string, signal: AbortSignal): Promise<Probe> {
    const deadline = within(QUERY_TIMEOUT_MS, signal)
    const [vector] = await this.#embed(model, [query.slice(0, MAX_QUERY_CHARS)], false, deadline).catch((error) => {
      throw deadline.aborted && !signal.aborted ? new Error(`the model ${model.name} is busy`) : error
    })
    return new Probe(vector!)
  }

  /** @param isLocal - the texts must not leave this node */
  async vectors(model: Model, texts: readonly string[], isLocal: boolean, signal: AbortSignal): Promise<Buffer[]> {
    return (await this.#embed(model, texts, isLocal, within(BATCH_TIMEOUT_MS, signal))).map(pack)
  }

  /** One text that is too long fails its whole batch, so the texts are then sent one by one, and shortened. */
  async #embed(model: Model, texts: readonly string[], isLocal: boolean, signal: AbortSignal): Promise<Float32Array[]> {
    try {
      const given = texts.map((text) => text.toWellFormed().trim() || '.')
      return await (await this.#node.load(models)).embed(model.name, given, signal, { isLocal })
    } catch (error) {
      const [first = ''] = texts
      if (!TOO_LONG.includes(codeOf(error)) || (texts.length === 1 && first.length <= 1)) throw error
      if (texts.length === 1) return this.#embed(model, [first.slice(0, first.length / 2)], isLocal, signal)
      const vectors: Float32Array[] = []
      for (const text of texts) vectors.push(...(await this.#embed(model, [text], isLocal, signal)))
      return vectors
    }
  }
}
