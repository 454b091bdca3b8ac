import { parentPort, workerData } from 'node:worker_threads'
import { createSyncHandler, type SyncEpoch } from '../../../protocols/sync/index.ts'
import { startLibp2p } from '../../helpers/network/libp2p-pair.ts'

/** Epochs as a node keeps them, from the first on, and the CID of the last one. */
export interface Kept {
  readonly epochs: readonly SyncEpoch[]
  readonly head: Uint8Array
}

const { epochs, head } = workerData as Kept
const server = await startLibp2p()
const handler = createSyncHandler({
  libp2p: server,
  chain: {
    head: () => ({ height: epochs.length, value: head, lowest: 1 }),
    epoch: async (height) => epochs[height - 1],
    state: async () => undefined,
    proof: async () => new Uint8Array(),
    onHead: () => () => undefined,
  },
  isMember: () => true,
  refused: () => undefined,
  judge: () => undefined,
  log: server.logger.forComponent('sync'),
})
await handler.start()
parentPort!.postMessage(server.getMultiaddrs().map(String), [])
