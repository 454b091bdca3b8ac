/**
 * Runs inside QuickJS. `check(value, place, use)` throws if JSON would change the value, and names the part that it would change.
 *
 * - `output`: the reader expects JSON. An object may choose its form with `toJSON`, as a Date does, an instance of a class
 *   is its fields, and `undefined` is an absent value.
 * - `kept`: as `output`, but a script will read the value again, so private fields and an array's properties count as lost.
 * - `shown`: as `output`, but JSON must not hide `undefined`.
 */
export default () => {
  const { getPrototypeOf, keys, prototype: PLAIN } = Object
  const REMEDIES = {
    Map: 'use a plain object, or convert it with [...map]',
    Set: 'use an array, or convert it with [...set]',
    BigInt: 'convert it with String() or Number()',
    Promise: 'await it first',
    Error: 'use its message',
  }
  const tagOf = (value) => PLAIN.toString.call(value).slice(8, -1)

  function refuse({ place, path }, what, remedy = 'use plain objects, arrays, strings, finite numbers, booleans and null') {
    const steps = path.map((key) => (/^[A-Za-z_$][\w$]*$/.test(key) ? '.' + key : '[' + JSON.stringify(key) + ']'))
    const inner = steps.join('').replace(/^\./, '')
    const where = !place.includes(' ') ? place + steps.join('') : inner === '' ? place : inner + ' in ' + place
    throw new TypeError(where + ' is ' + what + ', which JSON cannot hold; ' + remedy)
  }

  function refuseObject(walk, value) {
    const name = getPrototypeOf(value)?.constructor?.name || 'a class'
    refuse(walk, 'an instance of ' + name, ArrayBuffer.isView(value) ? 'convert it with Array.from()' : REMEDIES[tagOf(value)])
  }

  // Only the source of a class shows its private fields. A private name that is called is a method.
  function hasPrivateFields(prototype) {
    if (prototype === null || prototype === PLAIN) return false
    return /\bthis\.#[\w$]+(?![\w$]|\s*\()/.test(String(prototype.constructor)) || hasPrivateFields(getPrototypeOf(prototype))
  }

  function visit(walk, value, isConverted) {
    const type = typeof value
    if (type === 'string' || type === 'boolean' || value === null) return
    if (type === 'number') return value - value === 0 || refuse(walk, String(value), 'use null or a string')
    const { use, path, parents } = walk
    if (type === 'undefined') return use === 'shown' && refuse(walk, 'undefined', 'use null')
    if (!isConverted && typeof value.toJSON === 'function') {
      if (value instanceof Date && Number.isNaN(value.getTime())) refuse(walk, 'an invalid Date', 'use null')
      return visit(walk, value.toJSON(String(path.at(-1) ?? '')), true)
    }
    if (type !== 'object') refuse(walk, type === 'bigint' ? 'a BigInt' : 'a ' + type, REMEDIES[tagOf(value)])
    if (parents.includes(value)) refuse(walk, 'a circular reference', 'refer to the object by a key instead')
    const prototype = getPrototypeOf(value)
    const isArray = Array.isArray(value)
    const names = isArray ? undefined : keys(value)
    if (prototype !== (isArray ? Array.prototype : PLAIN) && prototype !== null) {
      const hasFields = isArray || (names.length > 0 && !ArrayBuffer.isView(value) && !(tagOf(value) in REMEDIES))
      if (!hasFields) refuseObject(walk, value)
      if (use === 'kept' && hasPrivateFields(prototype)) refuse(walk, 'an object with private fields', 'give its class a toJSON method')
    }
    parents.push(value)
    const depth = path.length
    for (let at = 0, count = (names ?? value).length; at < count; at++)
      visit(walk, value[(path[depth] = isArray ? at : names[at])], false)
    path.length = depth
    parents.pop()
    // The result of a regular expression is an array with an input, which is stored for its items.
    if (isArray && use !== 'output' && keys(value).length > value.length && !('input' in value))
      refuse(walk, 'an array with the property ' + keys(value).at(-1), 'use a plain object')
  }

  return (value, place, use) => void visit({ place, use, path: [], parents: [] }, value, false)
}
