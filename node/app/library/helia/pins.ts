import type { Helia } from 'helia'
import { CID } from 'multiformats/cid'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { OWNER } from '../../../base/http/caller.ts'
import { addPin, removePin, type PinDocument } from '../../../files/pins/index.ts'
import { NEVER, unsupported } from './refusal.ts'

type Pins = Helia['pins']
type Pin = Awaited<ReturnType<Pins['get']>>

/** Helia's pins as the node's pinset. Changes go through the routes, so that the journal records them. */
export function pinsOf({ api, operations, content }: NodeContext): Pins {
  async function find(cid: CID, signal: AbortSignal): Promise<PinDocument | undefined> {
    return operations.pins.get(cid.toString(), signal).catch((error: unknown) => {
      if (codeOf(error) === 'E_PIN_UNKNOWN') return undefined
      throw error
    })
  }
  return {
    async *add(cid, { depth = Infinity, metadata, walker, signal = NEVER } = {}) {
      if ((depth !== 0 && depth !== Infinity) || walker !== undefined)
        unsupported('pin a part of a DAG', 'leave out `depth` and `walker`, or pin one block with `depth: 0`')
      if (!isText(metadata)) unsupported('keep metadata that is not text', 'give each value as a string')
      const mode = depth === 0 ? 'direct' : 'recursive'
      const params = { path: cid.toString(), mode, wait: {}, ...(metadata && { metadata }) } as const
      const answer = await api.call(addPin, params, { caller: OWNER, signal })
      if ('rows' in answer) for await (const _status of answer.rows);
      yield cid
    },
    async *rm(cid, { signal = NEVER } = {}) {
      await api.call(removePin, { path: cid.toString() }, { caller: OWNER, signal })
      yield cid
    },
    async *ls({ cid, signal = NEVER } = {}) {
      if (cid !== undefined) return yield* [(await find(cid, signal)) ?? []].flat().map(pinOf)
      let after: string | null | undefined
      while (after !== null) {
        const page = await operations.pins.list({}, { limit: 1000, ...(after && { after }) }, signal)
        yield* page.pins.map(pinOf)
        after = page.next
      }
    },
    get: async (cid, { signal = NEVER } = {}) => pinOf(await operations.pins.get(cid.toString(), signal)),
    isPinned: async (cid, { signal = NEVER } = {}) =>
      (await content.local.isPinned(cid)) || (await find(cid, signal)) !== undefined,
    setMetadata: async () => unsupported('set metadata on its own', 'call `helia.pins.add(cid, { metadata })` again'),
  }
}

function isText(metadata: Pin['metadata'] | undefined): metadata is Record<string, string> | undefined {
  return Object.values(metadata ?? {}).every((value) => typeof value === 'string')
}

function pinOf({ cid, mode, metadata }: PinDocument): Pin {
  return { cid: CID.parse(cid), depth: mode === 'direct' ? 0 : Infinity, metadata }
}
