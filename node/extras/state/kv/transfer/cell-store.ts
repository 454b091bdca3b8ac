import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '../../../../../consensus/kv/index.ts'
import { codeOf } from '../../../../../protocols/shared/errors.ts'
import type { Client } from '../../../../base/cli/client.ts'
import { advanceKeys, getLease, grantLease, listKeys, putKey, runTransaction } from '../routes.ts'
import { secondsUntil, type Entry, type KeyStore } from './types.ts'

const encoding = 'base64'

function fieldsOf({ key, value, lease, expires }: Entry) {
  const ttl = expires === undefined ? {} : { ttl: secondsUntil(expires) }
  return { key: key.toString(encoding), value: value.toString(encoding), ...(lease && { lease }), ...ttl }
}

export function cellStore(client: Client): KeyStore {
  return {
    name: 'the cell',
    obstacle({ key, value }) {
      if (key.length > MAX_KEY_BYTES) return `it has ${key.length} bytes, and the limit is ${MAX_KEY_BYTES}`
      if (value.length <= MAX_VALUE_BYTES) return undefined
      return `its value has ${value.length} bytes, and the limit is ${MAX_VALUE_BYTES}`
    },
    async page(from, end, limit, revision) {
      const range = { key: from.toString(encoding), end: end.toString(encoding) }
      const page = await client.ask(listKeys, { ...range, limit, revision, encoding })
      const entries = page.entries.map(({ key, value, lease, expires }) => ({
        key: Buffer.from(key, encoding),
        value: Buffer.from(value, encoding),
        ...(lease && { lease }),
        ...(expires && { expires: Date.parse(expires) }),
      }))
      return { ...page, entries }
    },
    async lease(id) {
      try {
        const { ttl, grantedTtl } = await client.ask(getLease, { id, encoding })
        return { id, ttl, grantedTtl }
      } catch (error) {
        if (codeOf(error) === 'E_KV_LEASE_NOT_FOUND') return undefined
        throw error
      }
    },
    grant: (id, ttl) => client.ask(grantLease, { id, ttl }),
    advance: (revision) => client.ask(advanceKeys, { revision }),
    put: (entries) =>
      entries.length === 1
        ? client.ask(putKey, { ...fieldsOf(entries[0]!), encoding })
        : client.ask(runTransaction, { success: entries.map((entry) => ({ put: fieldsOf(entry) })), encoding }),
  }
}
