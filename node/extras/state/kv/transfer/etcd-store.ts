import { codeOf } from '../../../../../protocols/shared/errors.ts'
import { encode, Fields, type Connection, type Field } from './grpc.ts'
import { secondsUntil, type Entry, type KeyStore } from './types.ts'

const idOf = (number: bigint): string => BigInt.asUintN(64, number).toString(16).padStart(16, '0')
/** Numbers the values from 1, as most of etcd's messages do. */
const fields = (...values: Field[1][]): Field[] => values.map((value, at) => [at + 1, value])

function entryOf(bytes: Buffer): Entry {
  const found = new Fields(bytes)
  return { key: found.bytes(1), value: found.bytes(5), ...(found.int(6) !== 0n && { lease: idOf(found.int(6)) }) }
}

/** @param user - `NAME:PASSWORD` */
export function etcdStore(connection: Connection, user: string | undefined): KeyStore {
  async function logIn(given: string): Promise<void> {
    const [name = '', ...password] = given.split(':')
    connection.token = undefined
    const answer = await connection.call(
      'Auth/Authenticate',
      fields(Buffer.from(name), Buffer.from(password.join(':'))),
    )
    connection.token = answer.bytes(2).toString()
  }
  async function call(method: string, request: Field[]): Promise<Fields> {
    if (user !== undefined && connection.token === undefined) await logIn(user)
    return connection.call(method, request).catch(async (error: unknown) => {
      // A token of etcd can expire during a long copy.
      if (user === undefined || codeOf(error) !== 'E_UNAUTHORIZED') throw error
      await logIn(user)
      return connection.call(method, request)
    })
  }
  /** etcd has no expiry for a single key, so such a key gets a lease of its own. */
  async function putOf({ key, value, lease = '0', expires }: Entry): Promise<Field[]> {
    if (expires === undefined) return fields(key, value, BigInt(`0x${lease}`))
    return fields(key, value, (await call('Lease/LeaseGrant', fields(BigInt(secondsUntil(expires))))).int(2))
  }
  return {
    name: 'etcd',
    async page(from, end, limit, revision = 0) {
      const rangeEnd = end.length === 0 ? Buffer.of(0) : end
      const answer = await call('KV/Range', fields(from, rangeEnd, BigInt(limit), BigInt(revision)))
      const current = Number(new Fields(answer.bytes(1)).int(3))
      return { revision: current, entries: answer.list(2).map(entryOf), more: answer.int(3) !== 0n }
    },
    async lease(id) {
      const answer = await call('Lease/LeaseTimeToLive', fields(BigInt(`0x${id}`)))
      return answer.int(3) < 0n ? undefined : { id, ttl: Number(answer.int(3)), grantedTtl: Number(answer.int(4)) }
    },
    grant: (id, ttl) => call('Lease/LeaseGrant', fields(BigInt(ttl), BigInt(`0x${id}`))),
    async put(entries) {
      const puts = await Promise.all(entries.map(putOf))
      if (puts.length === 1) return call('KV/Put', puts[0]!)
      const success = puts.map((put): Field => [2, encode([[2, encode(put)]])])
      return call('KV/Txn', success)
    },
  }
}
