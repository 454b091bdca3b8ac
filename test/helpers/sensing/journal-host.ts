import type { Ed25519PrivateKey } from '@libp2p/interface'
import type { Entry } from '../../../node/records/journal/entries.ts'
import { headAnswer, provedHead } from '../../../node/records/journal/head-answer.ts'
import { Journal } from '../../../node/records/journal/journal.ts'
import { originOf } from '../../../node/records/journal/origin.ts'
import { JournalStore, readOrHashes, ready } from '../../../node/records/journal/store.ts'
import * as routes from '../../../node/records/journal/peer-routes.ts'
import { answerRoutes } from '../network/callee.ts'
import type { TestLibp2p } from '../network/libp2p-pair.ts'
import { MemorySublevel } from '../storage/memory-sublevel.ts'

/** Of the mesh that these journals say they belong to. */
export const MESH = 'bafyreibenogkf6sxavvyw4eeoiwrj5tvgkzkfepgv2wtvphlhozlqbvz7e'

export async function journalOf(
  peerId: string,
  privateKey: Ed25519PrivateKey,
  entries: readonly Entry[],
  generation = 0,
): Promise<Journal> {
  const store = await JournalStore.open(new MemorySublevel())
  if (entries.length > 0) await store.append(entries.map(ready))
  const onFatal = (error: unknown): never => {
    throw error
  }
  return new Journal({
    store,
    privateKey,
    origin: originOf(MESH, peerId, generation),
    now: Date.now,
    keptFrom: () => 0,
    onFatal,
  })
}

/** Shows a journal to whoever asks over libp2p. @param told - gets what witnesses say of it */
export async function showJournal(
  libp2p: TestLibp2p,
  journal: () => Journal,
  told: (request: object) => void,
  isOfCell = true,
): Promise<void> {
  await answerRoutes(libp2p, [
    [
      routes.readHead,
      (asked) => (isOfCell ? headAnswer(journal(), asked.size, asked.from) : provedHead(journal(), asked)),
    ],
    [routes.readEntries, ({ from, count }) => readOrHashes(journal().store, from, count)],
    [routes.addCosignature, (params) => (told({ type: 'cosigned', ...params }), null)],
    [routes.showKnownHead, (params) => (told({ type: 'known', ...params }), null)],
  ])
}
