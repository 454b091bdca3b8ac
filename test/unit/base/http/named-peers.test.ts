import { expect } from 'chai'
import { withNames } from '../../../../node/base/http/named-peers.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'

describe('an error that leaves the node', () => {
  const [NAS, STRANGER] = ['a', 'b'].map((letter) => '12D3KooW'.padEnd(52, letter))
  const named = (message: string) =>
    withNames(new CodedError('E_X', message, { hint: NAS }), (id) => (id === NAS ? 'nas' : undefined)) as CodedError

  it('names the nodes that are known, and keeps its code and hint', () => {
    const error = named(`${NAS} and ${STRANGER} do not answer`)
    expect(error).to.include({ code: 'E_X', hint: NAS, message: `nas and ${STRANGER} do not answer` })
  })

  it('keeps the id of a key, because a node may get another key under its name', () => {
    expect(named(`the key ${NAS} is revoked`).message).to.equal(`the key ${NAS} is revoked`)
  })

  it('keeps an id in an address, in a command, and beside its name', () => {
    for (const message of [`/ip4/10.0.0.1/tcp/1/p2p/${NAS}`, `run \`kairos peer rm ${NAS}\``, `nas (${NAS}) is away`])
      expect(named(message).message).to.equal(message)
  })
})
