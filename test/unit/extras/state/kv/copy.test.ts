import { expect } from 'chai'
import { copy } from '../../../../../node/extras/state/kv/transfer/copy.ts'
import type { KeyStore } from '../../../../../node/extras/state/kv/transfer/types.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'

describe('a copy of keys', () => {
  it('names the key that etcd refuses as too large, and the flag that raises its limit', async () => {
    const entry = { key: Buffer.from('app/big'), value: Buffer.alloc(1_572_864) }
    const source = {
      revision: 2,
      async *items() {
        yield entry
      },
    }
    const etcd = {
      name: 'etcd',
      page: async () => ({ revision: 1, entries: [], more: false }),
      put: () => Promise.reject(new CodedError('E_KV_TOO_LARGE', 'request is too large')),
    } as unknown as KeyStore
    const error = await copy(source, etcd, Buffer.alloc(0), false).catch((failure) => failure)
    expect(error.code).to.equal('E_KV_TOO_LARGE')
    expect(error.message).to.include('the key app/big (1.5 MiB) does not fit')
    expect(error.hint).to.match(/--max-request-bytes.*; then run the same command again/)
  })
})
