// One text does not show what it means: "off" may be a state of a switch or a mode beside "heat", and "996245" may be a
// number or a colour. So the name of the field and its earlier texts decide.
import { hash } from 'node:crypto'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import { numberOf } from './json.ts'
import type { Learned } from '../learned.ts'
import { quoted } from './line-protocol.ts'

/** A switch has said "on". A mode has said a word such as "heat", and never "on". The kind `off` is still open. */
export type TextKind = 'switch' | 'mode' | 'off'

const MAX_SEEN = 20_000
const MAX_STORED = 512
/** So many different decimals in a row show that a field holds numbers, and that a code among them is a glitch. */
const DECIMALS = 3
const MODE_NAME =
  /(?:[./]mode|(?:system|hvac|fan|swing|operati\w{2}|thermostat|climate|heating|cooling|work|running|preset|current|target|\bac)[-_ ]?(?:mode|action)\w{0,8}|(?:running|operating|cooling|\bmode)[-_]?state|fan[-_]?speed|preset)(?:\/state|\/[gs]et)?$/i
/** The state of such a device is a mode, unlike that of its parts. */
const THERMOSTAT_STATE =
  /(?:thermostat|climate|hvac|trv|radiator|heat[-_ ]?pump|aircon)(?:[^/]{0,64}(?:\/[^/]{1,64})?[./]|[-_]?)(?:state|status|action|mode|system)(?:\/state|\/[gs]et)?$|(?:thermostat|hvac|trv)[-_]?\d*$/i
const PART = /switch|relay|plug|power|lock|window|valve|boost|light|display|away/i
const MODE_WORD =
  /^(?:heat|hei[zß]|cool|auto|dry|eco|[ck]omfort|manu|idle|low$|medium|high$|fan|boost|away|schedule|frost|playing|paused)/i
const CODE_NAME = /(?:colou?r\d?|rgbw{0,2}|hex)(?:\/state|\/set)?$/i
/** A switch says these words too. */
const NO_MODE =
  /^(?:true|false|toggle|blink(?:off)?|hold|o(?:n|ff)line|un(?:available|known|defined)|none|null|error)$/i

export class TextFields {
  readonly #learned: Learned
  readonly #seen = new BoundedMap<string, TextKind>(MAX_SEEN)
  readonly #decimals = new BoundedMap<string, { run: number; last: number }>(MAX_SEEN)

  constructor(learned: Learned) {
    this.#learned = learned
  }

  /**
   * @param name - the topic, followed by a slash and the field unless the value is bare
   * @returns the reading, NaN for a text that is none, or why the text is refused
   */
  read(text: string, name: string, series: string): number | string {
    const [word, value] = [text.trim().toLowerCase(), numberOf(text)]
    if (/^(?:[\da-f]{2}){3,}$/.test(word) && CODE_NAME.test(name)) return NaN
    const isCode = /^[\da-f]{6,}$/.test(word)
    if (!isCode && (!/^\p{L}[\p{L}\w /-]{0,31}$/u.test(word) || NO_MODE.test(word))) return value
    const key = hash('sha256', isCode ? `${series} ${word.length}` : series, 'base64url').slice(0, 11)
    if (isCode) return this.#readDigits(key, text, value)
    const isMode = (): boolean => MODE_NAME.test(`/${name}`) || (THERMOSTAT_STATE.test(name) && !PART.test(name))
    const before = this.#seen.get(key) ?? this.#learned.facts.textKinds?.[key] ?? (isMode() ? 'mode' : undefined)
    if (word === 'on') this.#note(key, 'switch', before === 'mode')
    else if (word === 'off') {
      this.#note(key, before ?? 'off', before === 'mode')
      if (before === 'mode')
        return `${quoted(text)} is not read as 0, because the field holds modes and is not a switch`
    } else {
      if (before !== 'switch' && MODE_WORD.test(word)) this.#note(key, 'mode', true)
      if (before === 'switch' || before === 'off') return `${quoted(text)} is neither on nor off, so it is not kept`
    }
    return value
  }

  #readDigits(key: string, text: string, value: number): number | string {
    const { run: before = 0, last } = this.#decimals.get(key) ?? {}
    const run = Number.isNaN(value) ? (before >= DECIMALS ? 0 : -DECIMALS) : before + Number(value !== last)
    this.#decimals.set(key, { run, last: value })
    if (Number.isNaN(value)) return run < 0 ? NaN : `${quoted(text)} is not a number`
    return run < 0 ? `${quoted(text)} is not read as a number, because the field also holds hexadecimal codes` : value
  }

  /** Only the kinds that are likely to matter after a restart are stored. */
  #note(key: string, kind: TextKind, matters: boolean): void {
    this.#seen.set(key, kind)
    const { textKinds = {} } = this.#learned.facts
    if (matters && textKinds[key] !== kind && (key in textKinds || Object.keys(textKinds).length < MAX_STORED))
      this.#learned.note({ textKinds: { ...textKinds, [key]: kind } })
  }
}
