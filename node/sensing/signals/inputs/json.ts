import { DECIMAL } from './line-protocol.ts'
import { MAX_READING } from '../routes.ts'

/** A string of JSON, or a word that C, Python or Arduino print for a failed measurement. */
const STRING_OR_NAN = /"(?:[^"\\]|\\.)*"?|([+-]?\b(?:nan|inf|infinity|ovf|none|undefined)\b)/gi
const SWITCH = /^(?:(on|true)|off|false)$/i
/** A colour or an address such as 10E050 only looks like a number with an exponent. */
const HEX_CODE = /^(?=.{6})\d+e\d+$/i

export function isObject(item: unknown): item is object {
  return typeof item === 'object' && item !== null
}

/** What is not JSON stays text, which may still be a number such as `+21.5`. */
export function jsonOf(payload: string): unknown {
  // Firmware in C may send the end of its string along.
  const text = (payload.endsWith('\0') ? payload.slice(0, -1) : payload).trim()
  if (HEX_CODE.test(text)) return text
  try {
    return JSON.parse(text)
  } catch {
    const mended = /^[[{]/.test(text) ? text.replace(STRING_OR_NAN, (all, word) => (word ? `"${word}"` : all)) : text
    try {
      return JSON.parse(mended)
    } catch {
      return text
    }
  }
}

/** A key may contain dots at any depth. A longer key takes precedence over a nested one. */
export function valueAt(item: unknown, path: string): unknown {
  if (!isObject(item)) return undefined
  if (Object.hasOwn(item, path)) return Reflect.get(item, path)
  for (let dot = path.lastIndexOf('.'); dot > 0; dot = path.lastIndexOf('.', dot - 1)) {
    const key = path.slice(0, dot)
    const found = Object.hasOwn(item, key) ? valueAt(Reflect.get(item, key), path.slice(dot + 1)) : undefined
    if (found !== undefined) return found
  }
  return undefined
}

export function numberOf(sample: unknown): number {
  const state = typeof sample === 'string' ? SWITCH.exec(sample.trim()) : null
  if (state !== null) return state[1] === undefined ? 0 : 1
  const isNumber = typeof sample === 'number' || typeof sample === 'boolean'
  const value =
    isNumber || (typeof sample === 'string' && DECIMAL.test(sample.trim()) && !HEX_CODE.test(sample.trim()))
      ? Number(sample)
      : NaN
  return Math.abs(value) <= MAX_READING ? value : NaN
}
