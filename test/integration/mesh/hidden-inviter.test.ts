import { generateKeyPair } from '@libp2p/crypto/keys'
import { tcp } from '@libp2p/tcp'
import { multiaddr } from '@multiformats/multiaddr'
import { expect } from 'chai'
import { createLibp2p } from 'libp2p'
import { meshNoise } from '../../../node/mesh/network/transport/noise.ts'
import { loadNodeKey } from '../../../node/base/storage/key-file.ts'
import { messageCodec, ticketCodec } from '../../../protocols/admission/codec.ts'
import {
  issuePass,
  NOISE_ADMISSION_PROLOGUE,
  NOISE_ADMISSION_PROTOCOL,
  parseTicket,
  passOf,
} from '../../../protocols/admission/index.ts'
import { MessageChannel } from '../../../protocols/admission/message-channel.ts'
import { resolvePaths } from '../../../node/base/config/paths.ts'
import { eventually, Stage } from '../../helpers/processes.ts'

const FREE = ['--profile', 'test']

/** A founder that listens nowhere and is connected to a relay. */
async function hideFounder(stage: Stage, env = {}) {
  await stage.did('founder', ['init', '--name', 'founder', ...FREE])
  const first = await stage.run('founder', env)
  const ticket = (await stage.did('founder', ['invite', '--role', 'relay', '-q'])).trim()
  await stage.did('relay', ['join', ticket, '--name', 'relay', ...FREE], { env })
  await first.stop()
  await stage.run('relay', env)
  const relay = (await stage.json('relay', ['id'])).addresses[0]
  await stage.did('founder', ['config', 'set', 'network.listen', ''])
  await stage.did('founder', ['config', 'set', 'network.bootstrap', relay])
  const founder = await stage.run('founder', env)
  await eventually('the ticket leads through the relay', async () => {
    return (await stage.json('founder', ['invite', '--role', 'light'])).addresses.length > 0
  })
  return { relay, founder }
}

describe('joining through a relay', () => {
  let stage: Stage
  let relay: string
  let founder
  const invite = async () => (await stage.did('founder', ['invite', '--role', 'light', '-q'])).trim()

  before(async () => {
    stage = await Stage.open()
    ;({ relay, founder } = await hideFounder(stage))
  })
  after(() => stage.close())

  /** Opens an encrypted connection to the relay as a stranger, and lets `talk` use it. */
  async function asStranger<T>(talk: (line: MessageChannel, secure) => Promise<T>): Promise<T> {
    let result: Promise<T>
    const encrypter = (components) => {
      const noise = meshNoise({ prologueBytes: NOISE_ADMISSION_PROLOGUE })(components)
      const secure = async (stream) => {
        const { connection } = await noise.secureOutbound(stream, { skipStreamMuxerNegotiation: true })
        return new MessageChannel(connection, messageCodec, AbortSignal.timeout(60_000))
      }
      return {
        protocol: NOISE_ADMISSION_PROTOCOL,
        secureOutbound: async (stream) => {
          result = talk(await secure(stream), secure)
          await result
          throw new Error('the talk is over')
        },
      }
    }
    const libp2p = await createLibp2p({ transports: [tcp()], connectionEncrypters: [encrypter] })
    await libp2p.dial(multiaddr(relay)).catch(() => undefined)
    await libp2p.stop()
    return result!
  }

  const answerTo = async (line: MessageChannel, message) => {
    await line.send(message)
    return line.receive().then(
      (answer) => Object.keys(answer)[0],
      (refusal) => refusal.code,
    )
  }
  const relaySays = (message) => asStranger((line) => answerTo(line, message))
  const forwardOf = (text: string) => ({ pass: passOf(parseTicket(text)), to: parseTicket(text).issuer })

  it('admits a joiner of an inviter that listens nowhere, once, and the joiner then finds the mesh', async () => {
    const ticket = await invite()
    await stage.did('guest', ['join', ticket, '--name', 'guest', ...FREE])
    const second = await stage.kairos('second', ['join', ticket, '--name', 'second', ...FREE])
    expect(second.stderr).to.include('E_TICKET_USED')
    const guest = await stage.run('guest')
    await eventually('the guest is connected to the relay', async () => {
      return (await stage.json('guest', ['peers'])).peers.some(({ name, connected }) => name === 'relay' && connected)
    })
    await guest.stop()
  })

  it('gives nothing to a stranger who has no pass, a forged one or an expired one', async () => {
    const { pass, to } = forwardOf(await invite())
    const { signature, ...terms } = pass
    const key = await loadNodeKey(resolvePaths({ path: stage.path('founder'), env: {} }).key)
    const stranger = await generateKeyPair('Ed25519')
    expect(await relaySays({ hello: { mesh: pass.mesh, version: 1, name: 'stranger' } })).to.equal('E_CERT_MISSING')
    const forged = [
      { ...terms, expires: terms.expires + 1, signature },
      await issuePass(stranger, terms),
      await issuePass(stranger, { ...terms, issuer: stranger.publicKey.toString() }),
    ]
    for (const each of forged) expect(await relaySays({ forward: { pass: each, to } })).to.equal('E_PASS_INVALID')
    const expired = await issuePass(key, { ...terms, expires: Date.now() - 1 })
    expect(await relaySays({ forward: { pass: expired, to } })).to.equal('E_TICKET_EXPIRED')
  })

  it('admits nobody who has only the pass, as a relay does', async () => {
    const text = await invite()
    const forward = forwardOf(text)
    const hello = { mesh: forward.pass.mesh, version: 1, name: 'thief' }
    const founderSays = (message) =>
      asStranger(async (line, secure) => {
        expect(await answerTo(line, { forward })).to.equal('accepted')
        return answerTo(await secure(line.release()), message)
      })
    expect(await founderSays({ hello })).to.equal('E_CERT_MISSING')
    const ticket = ticketCodec.encode({ ...parseTicket(text), signature: forward.pass.signature })
    expect(await founderSays({ hello: { ...hello, ticket } })).to.equal('E_TICKET_ALTERED')
    expect(await founderSays({ forward })).to.equal('E_PASS_NO_ROUTE')
    const names = (await stage.json('relay', ['peers'])).peers.map(({ name }) => name)
    expect(names).to.include('founder').and.not.include('thief')
    await stage.did('owner', ['join', text, '--name', 'owner', ...FREE])
  })

  it('works with TLS as well', async () => {
    const other = await Stage.open()
    try {
      const env = { KAIROS_SECURITY_TRANSPORT: 'tls' }
      await hideFounder(other, env)
      const ticket = (await other.did('founder', ['invite', '--role', 'light', '-q'])).trim()
      expect(await other.did('guest', ['join', ticket, '--name', 'guest', ...FREE], { env })).to.include('guest, light')
    } finally {
      await other.close()
    }
  })

  it('says so when the inviter is away', async () => {
    const ticket = await invite()
    await founder.stop()
    const { code, stderr } = await stage.kairos('late', ['join', ticket, '--name', 'late', ...FREE])
    expect(code).not.to.equal(0)
    expect(stderr).to.include('E_PASS_NO_ROUTE').and.include('not used up')
  })
})
