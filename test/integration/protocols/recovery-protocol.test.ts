import { expect } from 'chai'
import { RECOVERY_PROTOCOL } from '../../../protocols/recovery/constants.ts'
import { RecoveryWire } from '../../../protocols/recovery/wire.ts'
import { writeFrame } from '../../../protocols/shared/frames.ts'
import { connect, startLibp2p, type TestLibp2p } from '../../helpers/network/libp2p-pair.ts'
import { until } from '../../helpers/until.ts'

describe(RECOVERY_PROTOCOL, () => {
  let nodes: TestLibp2p[]
  after(() => Promise.all(nodes.map((node) => node.stop())))

  it('answers members, refuses strangers, and penalises garbage', async () => {
    nodes = await Promise.all([startLibp2p(), startLibp2p()])
    const [heard, verdicts] = [[], []]
    let isMember = true
    const [asker, server] = nodes.map(
      (libp2p, at) =>
        new RecoveryWire({
          libp2p,
          isMember: () => isMember,
          standing: () => ({ request: null, pledge: null, followed: [] }),
          onStatus: () => heard.push(at),
          recovery: () => undefined,
          judge: (_, verdict) => verdicts.push(verdict.kind),
        }),
    )
    const { peerId } = nodes[1]
    await connect(nodes[0], nodes[1])
    await server.start()
    await asker.exchange(peerId)
    await writeFrame(await nodes[0].dialProtocol(peerId, RECOVERY_PROTOCOL), Uint8Array.of(0xff))
    await until(() => verdicts.length > 0)
    isMember = false
    await asker.exchange(peerId)
    expect([heard, verdicts]).to.deep.equal([[1, 0], ['reject']])
  })
})
