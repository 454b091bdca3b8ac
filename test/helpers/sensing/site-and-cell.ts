import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { entries } from '../../../consensus/cell-state/index.ts'
import { CellServer } from '../../../node/extras/sensing/readings/cell/server.ts'
import { COMMANDS } from '../../../node/extras/sensing/readings/commands.ts'
import { joined, NO_READINGS, toBytes } from '../../../node/extras/sensing/readings/format/columns.ts'
import { tableToBytes } from '../../../node/extras/sensing/readings/format/table.ts'
import { select } from '../../../node/extras/sensing/readings/past/select.ts'
import { Reader } from '../../../node/extras/sensing/readings/reader.ts'
import { handIn } from '../../../node/extras/sensing/readings/site/hand-in.ts'
import { PinnedState } from './pinned-state.ts'

export const NEVER = new AbortController().signal
export const SITE_KEY = await generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(1))
const ALL = { fromUs: 0, toUs: Infinity }
const TERMS = { signal: 'heat', rhythmHz: null, slotS: 1, phases: false, keepS: 86_400, hosts: [] }

/** The code of a site and of its cell's only full node, with the state and the blocks in memory. */
export function siteAndCell(changedTerms = {}) {
  const terms = { ...TERMS, ...changedTerms }
  const self = { peerId: peerIdFromPrivateKey(SITE_KEY).toString(), name: 'cellar', cell: 'alpha', role: 'light' }
  const now = () => clock.ms
  const clock = { ms: 1.8e12, isUnconfirmed: false, now, latest: now, earliest: now, system: now }
  const meshTime = { fromHost: now, boundMs: () => 0 }
  const [blocks, cellState] = [new Map(), new PinnedState(self.peerId, COMMANDS, now)]
  const content = {
    local: { hold: () => ({ release() {} }) },
    put: async (cid, bytes) => void blocks.set(`${cid}`, bytes),
    fetch: () => async (cid) => blocks.get(`${cid}`) ?? Promise.reject(new Error(`${cid} is gone`)),
  }
  const network = { libp2p: { getPeers: () => [] } }
  const membership = {
    self,
    meshId: 'mesh',
    isRevoked: () => false,
    verifier: { isKnownAsLeft: () => false },
    members: () => [],
    names: { of: () => undefined },
    certifiedNameOf: () => self.name,
  }
  const log = { forComponent: () => ({ debug() {}, warn() {} }) }
  const [chain, sitesOfSignal] = [{ state: { operators: [] } }, () => [self.peerId]]
  const node = {
    membership,
    privateKey: SITE_KEY,
    clock,
    meshTime,
    cellState,
    content,
    network,
    log,
    chain,
    sitesOfSignal,
  }
  const open = async (op) => (op === 'open-series' ? tableToBytes(new Map()) : toBytes(NO_READINGS))
  const hooks = { change: async (request) => request, afterCommit() {}, open }
  const calls = {
    peer: (_peer, { op }) => hooks.open(op),
    async cell(_cell, request) {
      if (request.op === 'roots') return server.roots(request, self)
      if (request.op !== 'commit') return server[request.op](request, self, NEVER)
      await server.commit(await hooks.change(request), self, NEVER)
      return hooks.afterCommit()
    },
  }
  const reader = new Reader(node, calls)
  const server = new CellServer({ node, reader, allowanceOf: () => null, stopped: NEVER }, cellState)
  const isLost = async (cids) => cids.some((cid) => !blocks.has(cid))
  const record = async () => (await reader.records(terms.signal, NEVER)).sites[0]!
  const pins = () => Array.from(entries(cellState.tree, { prefix: 'pin-claim/' }), ([key]) => key.split('/')[1]!)
  const asker = { node, store: reader, signal: NEVER }
  return {
    asker,
    blocks,
    clock,
    hooks,
    pins,
    ports: { node, calls, reader, isLost },
    record,
    server,
    terms,
    id: { signal: terms.signal, site: self.peerId },
    usedBytes: async () => (await server.head(terms, self)).usedBytes,
    /** Deletes the blocks that have no pin. */
    collect() {
      const pinned = new Set(pins())
      for (const cid of blocks.keys()) if (!pinned.has(cid)) blocks.delete(cid)
    },
    missing: async (span) => (await select(asker, { name: terms.signal, ...span })).missing,
    handIn: (readings, more = {}) =>
      handIn({ node, calls, reader, isLost }, terms, { readings, isImported: false, ...more }, NEVER),
    read: async (isWanted?) => joined(await Array.fromAsync(reader.read(await record(), ALL, NEVER, { isWanted }))),
    count: async () => (await record()).root.entries.reduce((sum, { count }) => sum + count, 0),
  }
}
