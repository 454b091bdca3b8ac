// One text does not show what it means: "off" may be a state of a switch or a mode beside "heat", and "996245" may be a
// number or a colour. So the name of the field and its earlier texts decide.
import { hash } from 'node:crypto'
import { numberOf } from './json.ts'
import type { Learned } from './learned.ts'
import { quoted } from './line-protocol.ts'

/** A switch has said "on". A mode has said another word, and never "on". A field of the kind `off` has said nothing else. */
export type TextKind = 'switch' | 'mode' | 'off' | 'code'

const MAX_SEEN = 20_000
const MAX_STORED = 512
const MODE_NAME =
  /(?:(?:^|[./])mode|(?:system|hvac|fan|swing|operati\w{2}|thermostat|heating|work|running|preset)[-_]?(?:mode|action)\w{0,8}|running_?state|preset)(?:\/state|\/set)?$|(?:^|\/)climate\/[^/]+\/(?:action\/)?state$/i
const MODE_WORD = /^(?:heat|cool|auto|dry|eco|comfort|manual|idle|low|medium|high)/i
const CODE_NAME = /(?:colou?r\d?|rgbw{0,2}|hex)(?:\/state|\/set)?$/i
/** A switch says these words too. */
const NO_MODE =
  /^(?:true|false|toggle|blink(?:off)?|hold|o(?:n|ff)line|un(?:available|known|defined)|none|null|error)$/i

export class TextFields {
  readonly #learned: Learned
  readonly #seen = new Map<string, TextKind>()

  constructor(learned: Learned) {
    this.#learned = learned
  }

  /**
   * @param name - the path of the field, or the topic of a bare value
   * @returns the reading, NaN for a text that is none, or why the text is refused
   */
  read(text: string, name: string, series: string): number | string {
    const [word, value] = [text.trim().toLowerCase(), numberOf(text)]
    if (/^(?:[\da-f]{2}){2,}$/.test(word) && CODE_NAME.test(name)) return NaN
    const isCode = /^[\da-f]{6,}$/.test(word)
    if (!isCode && (!/^\p{L}[\p{L}\w /-]{0,31}$/u.test(word) || NO_MODE.test(word))) return value
    const key = hash('sha256', isCode ? `${series} ${word.length}` : series, 'base64url').slice(0, 11)
    const stored = this.#learned.facts.textKinds?.[key]
    const before = this.#seen.get(key) ?? stored ?? (MODE_NAME.test(name) ? 'mode' : undefined)
    if (isCode) {
      if (Number.isNaN(value)) this.#note(key, 'code', false)
      else if (before === 'code')
        return `${quoted(text)} is not taken for a number, because the field also holds hexadecimal codes`
    } else if (word === 'on') this.#note(key, 'switch', before === 'mode')
    else if (word === 'off') {
      this.#note(key, before ?? 'off', before === 'mode')
      if (before === 'mode') return `${quoted(text)} is not taken for 0, because the field holds modes and is no switch`
    } else {
      if (before !== 'switch') this.#note(key, 'mode', before === 'off' || MODE_WORD.test(word))
      if (before === 'switch' || before === 'off') return `${quoted(text)} is neither on nor off, so it is not kept`
    }
    return value
  }

  /** Most fields with words never say "off", so only the kinds that are likely to matter after a restart are stored. */
  #note(key: string, kind: TextKind, matters: boolean): void {
    if (this.#seen.set(key, kind).size > MAX_SEEN) this.#seen.delete(this.#seen.keys().next().value!)
    const { textKinds = {} } = this.#learned.facts
    if (matters && textKinds[key] !== kind && (key in textKinds || Object.keys(textKinds).length < MAX_STORED))
      this.#learned.note({ textKinds: { ...textKinds, [key]: kind } })
  }
}
