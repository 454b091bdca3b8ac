import { resolve } from 'node:path'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { delaySending } from '../../../mesh/network/index.ts'
import { delayWrites } from '../../../base/storage/slow-writes.ts'
import type { FaultKind } from './routes.ts'

const MAX_DELAY_MS = 5000

export interface Fault {
  /** Says what the fault does, for people. */
  text: string
  /** @returns a function that ends the fault */
  begin(): () => void
}

/** @throws {CodedError} E_INVALID_INPUT if the size does not suit the fault, or the fault would have no effect */
export function faultOf(node: NodeContext, kind: FaultKind, byMs: number | undefined): Fault {
  const { network, clock, coherence, paths } = node
  if (byMs !== undefined && (kind === 'isolate' || kind === 'mute'))
    throw new CodedError('E_INVALID_INPUT', `the fault ${kind} takes no size`)
  switch (kind) {
    case 'delay': {
      const ms = checkedDelay(byMs ?? 200)
      return { text: `everything sent to peers is ${ms} ms late`, begin: () => delaySending(network.libp2p, ms) }
    }
    case 'slow-disk': {
      const ms = checkedDelay(byMs ?? 600)
      const beside = ['cell', 'mesh'].map((name) => resolve(paths.data, '..', name))
      const directories = [paths.data, paths.blocks, paths.memory, ...beside]
      return { text: `each write to a database takes ${ms} ms longer`, begin: () => delayWrites(directories, ms) }
    }
    case 'skew': {
      const ms = byMs ?? 5000
      if (ms === 0) throw new CodedError('E_INVALID_INPUT', 'a skew of 0 has no effect')
      const text = `the machine's clock reads ${Math.abs(ms)} ms ${ms > 0 ? 'ahead' : 'behind'}`
      return { text, begin: switched((isOn) => (clock.skewMs = isOn ? ms : 0)) }
    }
    case 'isolate':
      return { text: 'the node is cut off from all peers', begin: switched((isOn) => network.isolate(isOn)) }
    case 'mute':
      if (coherence.signal.state !== 'running')
        throw new CodedError('E_INVALID_INPUT', 'this node reads no signal, so there is nothing to mute', {
          hint: `${kairos('chaos isolate')} cuts the node off from its peers`,
        })
      return { text: 'the signal seems to have stalled', begin: switched((isOn) => (coherence.isMuted = isOn)) }
  }
}

function switched(set: (isOn: boolean) => unknown): Fault['begin'] {
  return () => {
    set(true)
    return () => void set(false)
  }
}

function checkedDelay(ms: number): number {
  if (ms >= 1 && ms <= MAX_DELAY_MS) return ms
  throw new CodedError('E_INVALID_INPUT', `a delay must be between 1 ms and ${MAX_DELAY_MS / 1000} s`)
}
