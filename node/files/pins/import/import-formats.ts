import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { isCid } from '../../../../protocols/shared/content-path.ts'
import { isObject } from '../../../../protocols/shared/is-object.ts'
import { usualTime } from '../../../../protocols/shared/usual-time.ts'

/** Go writes a time that is not set as this year. */
const NO_TIME = '0001-'

type Fields = Record<string, unknown>

/**
 * What one entry of a list of pins says, in the fields of our own export: an entry of ours, of `ipfs-cluster-ctl pin ls
 * --enc=json` and `ipfs-cluster-service state export`, or of `ipfs pin ls` as text or JSON.
 *
 * @returns several where Kubo writes all into one; `indirect` for what is kept by a pin above it
 * @throws {CodedError} E_JSON
 */
export function importedRows(text: string): (unknown | 'indirect')[] {
  const entry = ofKuboText(text) ?? parsed(text)
  return (Array.isArray(entry) && entry.length > 0 ? entry.flatMap(rowsOf) : rowsOf(entry)).map(withUsualTimes)
}

function withUsualTimes(row: unknown): unknown {
  if (!isObject(row)) return row
  const { expires, created, owner, names } = row
  return {
    ...row,
    ...(typeof expires === 'string' && { expires: usualTime(expires) }),
    ...(typeof created === 'string' && { created: usualTime(created) }),
    ...(Array.isArray(owner) && { owner: owner.map(withUsualTimes) }),
    ...(Array.isArray(names) && { names: names.map(withUsualTimes) }),
  }
}

function rowsOf(entry: unknown): (unknown | 'indirect')[] {
  if (!isObject(entry)) return [entry]
  if (isObject(entry['Keys'])) {
    return Object.entries(entry['Keys']).map(([cid, pin]) => ofKubo({ Cid: cid, ...(isObject(pin) ? pin : {}) }))
  }
  if (Array.isArray(entry['pins'])) return entry['pins'].map(ofOurDocument)
  if ('Cid' in entry) return [ofKubo(entry)]
  return ['replication_factor_min' in entry ? ofCluster(entry) : ofOurDocument(entry)]
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (cause) {
    throw new CodedError('E_JSON', `the line does not begin with a CID, and is not JSON: ${messageOf(cause)}`, {
      cause,
    })
  }
}

/** `CID`, `CID recursive`, `CID recursive name`, `CID indirect through CID`. */
function ofKuboText(text: string): Fields | undefined {
  const [, cid = '', type = 'recursive', name = ''] = /^\s*([^\s{[]\S*)(?:\s+(\w+)(?:\s+(.+?))?)?\s*$/.exec(text) ?? []
  return cid !== '' && isCid(cid) ? { Cid: cid, Type: type, Name: name } : undefined
}

function ofKubo({ Cid: cid, Type: type, Name: name }: Fields): Fields | 'indirect' {
  if (typeof type === 'string' && type.startsWith('indirect')) return 'indirect'
  return { cid, ...(type !== undefined && { mode: type }), ...(typeof name === 'string' && name !== '' && { name }) }
}

/** The entry names another cluster's peers, so the pin is allocated anew. */
function ofCluster(pin: Fields): Fields {
  const { cid, name, type, metadata, origins, replication_factor_min: min, replication_factor_max: max } = pin
  if (type !== undefined && type !== 'pin' && type !== 2)
    throw new CodedError(
      'E_PARAMETER',
      `a ${String(type)} is an internal pin of IPFS Cluster; pin the content that it was made from`,
    )
  return {
    cid: isObject(cid) ? cid['/'] : cid,
    ...(isSet(name) && { name }),
    ...((pin['mode'] === 'direct' || pin['max_depth'] === 0) && { mode: 'direct' }),
    ...(isSet(min) && { replicationMin: min }),
    ...(isSet(max) && { replicationMax: max }),
    ...(isSet(metadata) && { metadata }),
    ...(isSet(origins) && { origins }),
    ...(isSet(pin['expire_at']) && { expires: pin['expire_at'] }),
    ...(isSet(pin['timestamp']) && { created: pin['timestamp'] }),
  }
}

/** Turns a document of `pin ls` into a line of an export. In a document, `owner` and `names` speak of nodes, not of claims. */
function ofOurDocument(pin: unknown): unknown {
  if (!isObject(pin) || !('owner' in pin && 'names' in pin) || Array.isArray(pin['owner'])) return pin
  const { owner: _owner, names: _names, stale: _stale, bytes: _bytes, claims, ...row } = pin
  return claims === undefined ? row : { ...row, owner: claims }
}

function isSet(value: unknown): boolean {
  if (typeof value === 'string') return value !== '' && !value.startsWith(NO_TIME)
  return value !== undefined && value !== null && value !== 0
}
