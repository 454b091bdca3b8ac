import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { multiaddr } from '@multiformats/multiaddr'
import { certificateCodec, plain } from '../../../consensus/chain/index.ts'
import { cidText } from '../../../consensus/light/index.ts'
import { EpochIntake } from '../../../node/mesh/chain/epochs/block-import.ts'
import { createEpochPorts } from '../../../node/mesh/chain/epochs/epoch-ports.ts'
import { LocalChain } from '../../../node/mesh/chain/epochs/local-chain.ts'
import { ChainSync } from '../../../node/mesh/chain/sync/sync.ts'
import { openStream } from '../../../protocols/shared/open-stream.ts'
import { verifyAside } from '../../../protocols/shared/signature.ts'
import { createSyncClient, SYNC_PROTOCOL } from '../../../protocols/sync/index.ts'
import { observeChain } from '../../helpers/chain/participant.ts'
import { startLibp2p } from '../../helpers/network/libp2p-pair.ts'
import { type TestChain } from '../../unit/consensus/light/record.ts'
import type { Figure } from '../figure.ts'
import type { Kept } from './mesh-sync-server.ts'

/** Over a real connection and onto a real disk: what certificates prove is verified, every epoch durable. */
export async function freshSync(record: TestChain): Promise<Figure> {
  const directory = await mkdtemp(join(tmpdir(), 'k-sync-'))
  const server = new Worker(new URL('mesh-sync-server.ts', import.meta.url), { workerData: keptOf(record) })
  const [addresses] = (await once(server, 'message')) as [string[]]
  const fresh = await startLibp2p()
  await fresh.dial(addresses.map((address) => multiaddr(address)))
  const epochs = record.state.height
  const genesis = record.founding
  const kept = await LocalChain.open({
    directory,
    genesis,
    meshId: cidText(record.mesh),
    mesh: record.mesh,
    peerId: fresh.peerId.toString(),
    keep: 0,
    now: Date.now,
    isValidator: false,
    ports: createEpochPorts(record.mesh),
    fetchReports: async () => [],
    onFatal: (error) => {
      throw error
    },
    log: fresh.logger.forComponent('record') as never,
  })
  const done = Promise.withResolvers<void>()
  kept.onFinal((_, { height }) => height === epochs && done.resolve())
  const observer = observeChain(kept)
  kept.onFinal(() => observer.participant.refresh())
  const intake = new EpochIntake({
    state: () => kept.state,
    verify: verifyAside,
    builds: () => true,
    commit: (decided) => observer.participant.commit(decided),
    now: () => performance.now(),
  })
  const follow = new ChainSync({
    ...observer,
    client: createSyncClient((peer, signal) => openStream(fresh, peer, SYNC_PROTOCOL, { signal })),
    peers: () => fresh.getPeers(),
    chain: intake,
    verify: (epochs) => intake.verify(epochs),
    take: () => intake.take(),
    judge: (_peer, verdict) => done.reject(new Error(JSON.stringify(verdict))),
    onFatal: (cause) => done.reject(cause),
    log: fresh.logger.forComponent('follow'),
  })
  const began = performance.now()
  follow.start()
  await done.promise
  const seconds = (performance.now() - began) / 1000
  await follow.stop()
  await kept.close()
  await Promise.all([server.terminate(), fresh.stop()])
  await rm(directory, { recursive: true, force: true })
  return {
    name: `fresh sync of ${epochs} epochs, eight validators, from a node on the other core`,
    value: epochs / seconds,
    unit: 'epochs/s',
    target: '≥ 2000',
  }
}

function keptOf({ finals, state }: TestChain): Kept {
  const epochs = finals.map(({ bytes, certificate }, at) => {
    // What the signers saw is in the next block.
    const kept = at === finals.length - 1 ? certificate : plain(certificate)
    return { height: at + 1, block: bytes, certificate: certificateCodec.encode(kept) }
  })
  return { epochs, head: state.head }
}
