import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Answerer } from './answerer.ts'
import type { WebRtcConfig } from './config.ts'
import { hasLibrary, loadLibrary } from './library.ts'
import type { StunResponder } from './stun-responder.ts'

export function create(node: NodeContext, { stun_port: stunPort }: WebRtcConfig): RunningFeature {
  const { network, metrics, paths } = node
  let answerer: Answerer | undefined
  let responder: StunResponder | undefined
  return {
    async start() {
      if (stunPort !== undefined) {
        const { StunResponder } = await import('./stun-responder.ts')
        responder = new StunResponder(network.libp2p, metrics)
        await responder.start(stunPort)
      }
      if (!hasLibrary(paths.root)) return
      const { Answerer } = await import('./answerer.ts')
      answerer = new Answerer(network.libp2p, metrics, () => loadLibrary(paths.root))
      await answerer.start()
    },
    async stop() {
      await answerer?.stop()
      await responder?.stop()
    },
    checks: async () => (await import('./checks.ts')).checkWebRtc(node, answerer, stunPort),
  }
}
