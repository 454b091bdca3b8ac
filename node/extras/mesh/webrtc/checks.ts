import { command, suggest } from '../../../../protocols/shared/advice.ts'
import { STUN_PROTOCOL } from '../../../../protocols/webrtc/index.ts'
import { bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Answerer } from './answerer.ts'
import { howToInstall } from './library.ts'

const CHECK = 'webrtc'
const ANSWER_STUN = suggest`on a reachable member, run ${command('config set', ['webrtc.stun_port', '3478'], { on: 'fellow', needs: 'restart' })} and open that UDP port`

export async function checkWebRtc(node: NodeContext, answerer?: Answerer, stunPort?: number): Promise<Finding[]> {
  const stun = stunPort === undefined ? [] : [good('stun', `members can ask for their address on UDP port ${stunPort}`)]
  return [...(await checkAnswerer(node, answerer)), ...stun]
}

async function checkAnswerer({ network, paths }: NodeContext, answerer?: Answerer): Promise<Finding[]> {
  const isHidden = network.reachability === 'hidden'
  if (answerer === undefined) {
    // Browsers reach other nodes by WebSocket, and a mesh without browsers needs no WebRTC, so this is no warning.
    const message = `browsers reach this node through a relay; for direct connections, ${howToInstall(paths.root)}`
    return isHidden ? [good(CHECK, message)] : []
  }
  if (answerer.failure !== undefined) return [bad(CHECK, answerer.failure.message, howToInstall(paths.root))]
  const { libp2p } = network
  const peers = await Promise.all(libp2p.getPeers().map((peer) => libp2p.peerStore.get(peer).catch(() => undefined)))
  if (isHidden && !peers.some((peer) => peer?.protocols.includes(STUN_PROTOCOL)))
    return [warning(CHECK, 'no connected member answers STUN, so browsers outside this LAN use a relay', ANSWER_STUN)]
  return [good(CHECK, `the node takes the offers of browsers; connections now: ${answerer.connections}`)]
}
