import { expect } from 'chai'
import { withoutSecrets } from '../../../node/ops/backup/config-file.ts'

describe('the configuration in a backup without secrets', () => {
  it('lacks the addresses of services that hold a password or a key', () => {
    const text = 'ipfs: { gateways: ["https://a:pw@one", "https://two"] }\nmodels: { ollama_url: "http://host/key" }\n'
    expect(String(withoutSecrets(Buffer.from(text), 'file'))).to.equal(
      'ipfs:\n  gateways:\n    - https://two\nmodels: {}\n',
    )
  })
})
