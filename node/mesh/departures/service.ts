import { toAdvice } from '../../../protocols/shared/advice.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { servePeer } from '../../base/http/peer-route.ts'
import type { DepartureGuard } from '../cell/index.ts'
import { askToGo, letGo } from './dismissal.ts'
import { clear, foresee } from './guard.ts'
import { handInAll } from './losses.ts'
import { handIn, letOperatorGo, MAX_LOSS_CHARS, MAX_LOSSES, stay } from './peer-routes.ts'

/** A removal ends within this time after the answer. If the caller has died instead, this node goes on by itself. */
const HOLD_MS = 120_000

const shortened = (text: string): string => text.slice(0, MAX_LOSS_CHARS).toWellFormed()

export function create(node: NodeContext): RunningFeature<DepartureGuard> {
  /** What this node has stopped doing for a removal, by the full node that has asked. */
  const holds = new Map<string, AsyncDisposableStack>()
  return {
    provides: {
      clear: (...asked) => clear(node, ...asked),
      foresee: (...asked) => foresee(node, ...asked),
      askToGo: (signal) => askToGo(node, signal),
    },
    handlers: [
      servePeer(handIn, async ({ signal }, { peerId }) => {
        const [earlier, ifStays] = [holds.get(peerId), new AsyncDisposableStack()]
        holds.set(peerId, ifStays)
        await earlier?.disposeAsync()
        const losses = await handInAll(node, { signal, ifStays }).catch(async (error: unknown) => {
          await ifStays.disposeAsync()
          throw error
        })
        setTimeout(() => void ifStays.disposeAsync(), HOLD_MS).unref()
        return losses
          .slice(0, MAX_LOSSES)
          .map(({ message, remedy }) => ({ message: shortened(message), remedy: shortened(toAdvice(remedy).text) }))
      }),
      servePeer(letOperatorGo, (_call, peer) => letGo(node, peer).then(() => null)),
      servePeer(stay, async (_call, { peerId }) => {
        await holds.get(peerId)?.disposeAsync()
        return null
      }),
    ],
  }
}
