import type { ConnectionEncrypter } from '@libp2p/interface'
import { tcp } from '@libp2p/tcp'
import { webSockets } from '@libp2p/websockets'
import { createLibp2p } from 'libp2p'
import type { AdmissionHost } from '../../../../protocols/admission/index.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { encrypterOf, isRelayed, parsedAddress, patchedYamux, withoutPeer } from '../../network/index.ts'

const DIAL_TIMEOUT_MS = 10_000

/**
 * Whether the node with this key runs at one of its direct addresses. The dialler has a key that it throws away, and hangs
 * up as soon as the other side has proved its own, so that it never acts as a member.
 */
export async function answers(peerId: string, addresses: readonly string[], signal: AbortSignal): Promise<boolean> {
  const direct = addresses.flatMap((text) => parsedAddress(text) ?? []).filter((address) => !isRelayed(address))
  if (direct.length === 0) return false
  const proved = new AbortController()
  const hangUp = (): never => {
    proved.abort()
    throw proved.signal.reason
  }
  const host: AdmissionHost = { hello: hangUp, admit: hangUp, accepted: hangUp, refused: () => undefined }
  const encrypters = await Promise.all([encrypterOf('noise', host), encrypterOf('tls', host)])
  // Each address has its own libp2p, because one instance would try them in turn.
  const dials = direct.map(async (address) => {
    const libp2p = await createLibp2p({
      transports: [tcp(), webSockets()],
      connectionEncrypters: encrypters.map((one) => one as (components: unknown) => ConnectionEncrypter),
      streamMuxers: [patchedYamux({})],
      connectionGater: { denyDialMultiaddr: () => false },
    })
    const until = anySignal([signal, proved.signal, AbortSignal.timeout(DIAL_TIMEOUT_MS)])
    await libp2p.dial(withoutPeer(address).encapsulate(`/p2p/${peerId}`), { signal: until }).catch(() => undefined)
    await libp2p.stop()
  })
  await Promise.all(dials)
  signal.throwIfAborted()
  return proved.signal.aborted
}
