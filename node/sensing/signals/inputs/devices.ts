// Gateways such as rtl_433 and Domoticz publish all their devices on one topic, and name the device within each message.
import { isObject, numberOf, valueAt } from './json.ts'
import type { SignalSettings } from '../routes.ts'

export interface Naming extends Pick<SignalSettings, 'idFields' | 'field' | 'timeField' | 'tag'> {
  /** See `NamedSignal.isOld`. */
  isOld?: boolean
  /** Finds only the ids that 0.6.0 knew. */
  skipsChannels?: boolean
}

/** The tags that tell a device from the others on its topic. */
export type Ids = ReadonlyMap<string, string>

// These patterns are tried on keys in lower case, without dashes, underscores and spaces.
/** These keys name a device, whatever they hold. */
const NUMBERED =
  /^(?:(?:device|dev|sensor|node|station|entity|meter|machine|asset|probe|room)(?:id|name|eui)|idx?|uid|mac(?:address)?|addr(?:ess)?|serialnumber|channel|device|node|station)$/
/** These keys only look so. They count messages, or hold the reading of a meter. */
const NO_CHANNEL = /^(?:msg|message|frame|packet|event|seq|meterindex$)/
/** These keys do so only with a text. */
const NAMED = /^(?:sensor|meter|probe|room|location|place|host|src|serial|model|name|type|unit|metric|measurement|n)$/
/** These keys can also count or describe the messages of one device. */
const DOUBTFUL = /^(?:idx?|uid|channel|location|host|src|serial|name|type|unit|n)$/
/** These keys name a channel of a device, or hold its serial number. */
const CHANNEL =
  /^(?:endpoint|chan|subunit|imei|(?:house|unit)code|(?:endpoint|channel|unit|slave|house|remote|switch|socket|outlet|relay|port|circuit|zone|module|sender|transmitter|inverter|sensor|meter|device)(?:id|no|nr|num|number|index|addr|address|sn)|\w{0,12}serial(?:no|nr|num|number)|\w{1,12}serial)$/
/** These keys do so in the messages of rtl_433, which all have a model. */
const OF_RADIOS = /^(?:unit|group|zone|serial|e?sn)$/
/** With a small whole number, these keys may name a channel or hold a reading. */
const MAYBE_CHANNEL =
  /^(?:ch|ep|phase|port|relay|outlet|socket|gang|circuit|input|line|index|zone|tariff|bus|meter|probe)$/
/** These do not name a quantity, so a larger number is a channel too. */
const MANY_CHANNELS = /^(?:ch|ep|port|gang|zone)$/
/** Such an object describes the device that has sent the fields beside it. */
const DESCRIPTION = /^(?:tags|device(?:info)?|sensor|meta(?:data)?|enddeviceids)$/
/** Beside these keys, `id` numbers a request or an event. */
const OF_REQUESTS = ['jsonrpc', 'method', 'result', 'specversion']

const plain = (key: string): string => key.toLowerCase().replace(/[-_ ]/g, '')
const isScalar = (value: unknown): boolean => typeof value === 'string' || typeof value === 'number'

/**
 * Finds the ids in one object of a message. They hold for all fields within that object.
 *
 * @returns them together with those of the objects around it, and the object's keys that are therefore no readings
 */
export function idsOf(
  item: unknown,
  naming: Naming,
  path: readonly string[] = [],
  outer: Ids = new Map(),
): { ids: Ids; keys: string[] } {
  const given = naming.idFields?.includes('auto') ? undefined : naming.idFields
  if (!isObject(item) || (given !== undefined && path.length > 0)) return { ids: outer, keys: [] }
  const ids = new Map(outer)
  const add = (key: string, value: unknown): void => {
    if (!isScalar(value)) return
    let tag = key
    while (/^(?:field|topic|series)$/.test(tag) || (ids.get(tag) ?? String(value)) !== String(value)) tag = `tag_${tag}`
    ids.set(tag, String(value))
  }
  for (const field of given ?? []) add(field, valueAt(item, field))
  if (given !== undefined || Array.isArray(item)) return { ids, keys: [] }
  const keys = namingKeys(item, naming, path)
  for (const key of keys) add(key, Reflect.get(item, key))
  for (const [key, child] of Object.entries(item)) {
    if (!isObject(child) || !DESCRIPTION.test(plain(key))) continue
    const isTags = key === 'tags' && !naming.isOld && !Array.isArray(child) && Object.values(child).every(isScalar)
    if (isTags) keys.push(key)
    for (const one of isTags ? Object.keys(child) : namingKeys(child, naming, [...path, key]))
      add(one, Reflect.get(child, one))
  }
  return { ids, keys }
}

function namingKeys(item: object, naming: Naming, path: readonly string[]): string[] {
  const { field, timeField, isOld, idFields, skipsChannels } = naming
  return Object.keys(item).filter((key) => {
    const [word, value] = [plain(key), Reflect.get(item, key) as unknown]
    if (!isScalar(value)) return false
    if (idFields?.some((one) => one !== 'auto' && (one === key || one === [...path, key].join('.')))) return true
    const isChannel = !skipsChannels && namesChannel(word, String(value), item, isOld)
    if (!(isChannel || NUMBERED.test(word) || NAMED.test(word))) return false
    if ([field, timeField].includes([...path, key].join('.'))) return false
    if (isChannel) return true
    if (isOld === true && DOUBTFUL.test(word) && !('model' in item)) return false
    if (word === 'id') return !OF_REQUESTS.some((one) => one in item)
    if (word === 'channel') return !Object.keys(item).some((one) => /ssid$/i.test(one))
    // A larger number is rather the raw value of that sensor.
    if (word === 'sensor' && /^\d\d?$/.test(String(value))) return Object.keys(item).length > 1
    return NUMBERED.test(word) || Number.isNaN(numberOf(value))
  })
}

function namesChannel(word: string, value: string, item: object, isOld = false): boolean {
  if (CHANNEL.test(word)) return !NO_CHANNEL.test(word) && !/^\d+\.\d+$/.test(value)
  if (OF_RADIOS.test(word) && 'model' in item) return true
  if (isOld) return false
  if (word === 'unit') return /^\d+$/.test(value) && Object.keys(item).length > 1
  // A short serial number may count the messages.
  if (word === 'serial' || word === 'sn') return !/^\d{1,5}$/.test(value)
  return word === 'phase' && /^(?:L[123]|[ABC])$/i.test(value)
}

/** Returns the fields of a message that could tell channels apart, unless the owner has said which do. */
export function doubtfulIn(item: unknown, ids: Ids, naming: Naming): Record<string, string | number> {
  if (naming.idFields !== undefined || naming.isOld || !isObject(item)) return {}
  const { field = 'value', timeField } = naming
  const paths = field.split('.').map((_, end, parts) => parts.slice(0, end))
  const beside = paths.flatMap((path) =>
    Object.entries((path.length === 0 ? item : valueAt(item, path.join('.'))) ?? {})
      .filter(([key, value]) => isScalar(value) && !ids.has(key) && isDoubtful(plain(key)))
      .map(([key, value]) => [[...path, key].join('.'), value]),
  )
  return Object.fromEntries(beside.filter(([path]) => path !== field && path !== timeField))
}

const isDoubtful = (word: string): boolean => word === 'serial' || word === 'sn' || MAYBE_CHANNEL.test(word)

/** A channel has a small number or a short name, so a counter or a text cannot use up the series of a signal. */
export function mayNameChannel(key: string, value: unknown): boolean {
  if (!isScalar(value) || !MAYBE_CHANNEL.test(plain(key))) return false
  if (MANY_CHANNELS.test(plain(key)) && /^\d{1,3}$/.test(String(value))) return true
  return /^(?:[0-5]?\d|\p{L}[\p{L}\w-]{0,15})$/u.test(String(value))
}

/** Tells whether a value of such a field makes another series. No grid has ten phases, so such a phase is an angle. */
export function partsSeries(field: string, value: unknown): boolean {
  return mayBeId(field, value) || (mayNameChannel(field, value) && numberOf(value) >= 10 && plain(field) !== 'phase')
}

/** Tells whether a field could be an id. The values of a switch raise no doubt in a field that may be one. */
export function mayBeId(field: string, value: unknown): boolean {
  if (typeof value !== 'string' && !Number.isInteger(value)) return false
  const [word, number] = [plain(field.slice(field.lastIndexOf('.') + 1)), numberOf(value)]
  if (word === 'serial' || word === 'sn') return number >= 2
  if (!MAYBE_CHANNEL.test(word)) return false
  const limit = MANY_CHANNELS.test(word) ? 1000 : 10
  return Number.isNaN(number) || (number < limit && number >= (/^(?:ch|ep|index|gang|port|bus)$/.test(word) ? 0 : 2))
}

/** Returns the ids that hold for one field. */
export function idsAlong(item: unknown, field: string, naming: Naming): Ids {
  const parts = field.split('.')
  let { ids } = idsOf(item, naming)
  for (let end = 1; end < parts.length; end++) {
    const path = parts.slice(0, end)
    ids = idsOf(valueAt(item, path.join('.')), naming, path, ids).ids
  }
  return ids
}

export function hasTags(item: unknown, ids: Ids, { tag }: Naming): boolean {
  for (const key in tag) if ((ids.get(key) ?? textAt(item, key)) !== tag[key]) return false
  return true
}

function textAt(item: unknown, path: string): string | undefined {
  const value = valueAt(item, path)
  return value === undefined || isObject(value) ? undefined : String(value)
}
