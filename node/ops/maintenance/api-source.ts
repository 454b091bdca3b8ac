import { labelMember, listMembers } from '../../mesh/cell/index.ts'
import { showValidators } from '../../mesh/chain/index.ts'
import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { listPeers } from '../../mesh/network/index.ts'
import { listPins, listPinStatuses } from '../../files/pins/index.ts'
import { QUERY, type queryMesh } from '../query/index.ts'
import { showId, showStatus } from '../status/index.ts'
import { reportByStatus, reportOwnCell } from './cell-report.ts'
import type { StableDocument } from './routes.ts'
import type { Source } from './source.ts'
import { survey } from './survey.ts'

const LABEL_TIMEOUT_MS = 10_000

/** Reads through the API of a released node, which has no routes for `kairos stable`. */
export async function apiSource(io: Io): Promise<Source> {
  const client = createClient(io)
  const self = await client.ask(showId)
  // An interrupted caller still needs these calls to give its lease back.
  const { flags, env, isStale } = io
  const lasting = () => createClient({ flags, env, isStale, signal: AbortSignal.timeout(LABEL_TIMEOUT_MS) } as Io)
  return {
    self,
    signal: io.signal,
    now: () => Date.now(),
    members: async () => (await lasting().ask(listMembers)).members,
    validators: () => client.ask(showValidators),
    peers: async () => (await client.ask(listPeers)).peers,
    async status(peer) {
      // The first release cannot query itself.
      if (peer === self.peerId) return client.ask(showStatus)
      let data: unknown
      for await (const row of client.rows<typeof queryMesh>(QUERY, { what: 'status', peer })) data = row.data
      return data
    },
    pins: (page) => client.ask(listPins, page),
    pinStatuses: (page) => client.ask(listPinStatuses, page),
    label: (peer, key, value) => lasting().ask(labelMember, { peer, key, value }),
  }
}

export async function unsignedStability(source: Source): Promise<StableDocument> {
  const found = await survey(source)
  const reports = found.chain.operators.map(async ({ cell }) =>
    cell === found.ownCell ? reportOwnCell(source) : reportByStatus(found, cell),
  )
  const cells = (await Promise.all(reports)).map((report) => ({ ...report, signer: null }))
  return { isStable: cells.every(({ missing }) => missing.length === 0), cells }
}
