import { cellsOf } from './cells.ts'
import { chainOf } from './chain.ts'
import type { LocalMesh } from './mesh.ts'

/** What `--once --json` prints. */
export function documentOf(mesh: Pick<LocalMesh, 'running' | 'shared'>, readyMs: number) {
  const global = mesh.running.find(({ view }) => view !== undefined)?.view?.coherence.global
  return {
    meshId: mesh.running[0]?.view?.status.meshId,
    readyMs,
    nodes: mesh.running.map(({ node, view }) => ({
      name: node.name,
      role: node.role,
      cell: node.cell,
      peerId: view?.status.peerId,
      api: view?.api,
      peers: view?.status.peers.connected,
      coherence: view?.status.coherence ?? null,
      pins: view?.status.pins ?? null,
    })),
    global: global && { t: global.t, magnitudeSquared: global.magnitudeSquared, collapsed: global.collapsed },
    cells: cellsOf(mesh.running).map(({ name, leader, term, commitIndex }) => ({ name, leader, term, commitIndex })),
    signal: mesh.shared?.signal ?? null,
    time: mesh.shared?.time ?? null,
    chain: chainOf(mesh.running) ?? {},
  }
}
