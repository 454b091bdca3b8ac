import { realpath } from 'node:fs/promises'
import { Document, isMap, isNode, isScalar, isSeq, LineCounter, parseDocument, visit } from 'yaml'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf, isCase } from '../../../protocols/shared/errors.ts'
import { writeFileDurable } from '../storage/files.ts'
import { isMissing, storageError } from '../storage/storage-error.ts'
import { readText } from '../storage/text-file.ts'
import { keyAt, unknownKey, type Keys } from './keys.ts'
import { parseConfig } from './parse.ts'
import type { Config, Schema } from './schema.ts'
import { WRAPPER } from './source-file.ts'
import { fromText } from './text.ts'

const ODD = String.raw`[\u00a0\u2000-\u200b\u202f\u2060\u3000]`
const ODD_SPACE = new RegExp(String.raw`(?<=^|^-|:|\n *)${ODD}|${ODD}(?=$|[#:])`)

/** A configuration file with its comments. */
export class ConfigDocument {
  readonly file: string
  readonly #schema: Schema
  readonly #yaml: Document
  readonly #lines: LineCounter

  private constructor(schema: Schema, file: string, yaml: Document, lines: LineCounter) {
    this.file = file
    this.#schema = schema
    this.#yaml = yaml
    this.#lines = lines
  }

  /**
   * @param file - a missing one is an empty configuration
   * @throws {CodedError} E_CONFIG_INVALID with the line when it is no YAML or not UTF-8; E_STORAGE_*
   */
  static async read(schema: Schema, file: string): Promise<ConfigDocument> {
    try {
      return ConfigDocument.parse(schema, await readText(file, 'E_CONFIG_INVALID'), file)
    } catch (error) {
      if (isMissing(error)) return ConfigDocument.parse(schema, '', file)
      throw storageError(error, file)
    }
  }

  static parse(schema: Schema, text: string, file: string): ConfigDocument {
    const lines = new LineCounter()
    const yaml = parseDocument(text, { lineCounter: lines, prettyErrors: false })
    const space = findOddSpace(text, yaml)
    if (space !== undefined) {
      const code = text.codePointAt(space)!.toString(16).toUpperCase().padStart(4, '0')
      const { line, col } = lines.linePos(space)
      throw invalid(
        `${file}:${line}: column ${col} has a no-break or invisible space (U+${code}); type an ordinary space instead`,
      )
    }
    const fault = yaml.errors[0]
    if (fault !== undefined) throw invalid(`${file}:${lines.linePos(fault.pos[0]).line}: ${fault.message}`)
    if (yaml.contents !== null && !isMap(yaml.contents) && !isEmptyScalar(yaml.contents)) {
      throw invalid(`${file}:1: the file must be a YAML mapping of keys to values`)
    }
    return new ConfigDocument(schema, file, yaml, lines)
  }

  /** The file has the form of the source document. */
  get isWrapped(): boolean {
    return this.#yaml.has(WRAPPER)
  }

  /** Returns the file's values without the wrapper key. A key without a value counts as absent. */
  values(): Record<string, unknown> {
    const { [WRAPPER]: wrapped, ...rest } = (dropEmpty(toPlain(this.#schema.keys, this.#yaml)) ?? {}) as Record<
      string,
      unknown
    >
    if (wrapped === undefined) return rest
    if (wrapped === null || typeof wrapped !== 'object') throw invalid(`${this.file}: ${WRAPPER} holds no sections`)
    const twice = Object.keys(rest).find((key) => key in wrapped)
    if (twice !== undefined) throw invalid(`${this.file}: ${twice} appears twice, both inside ${WRAPPER} and beside it`)
    return { ...wrapped, ...rest }
  }

  /** @throws {CodedError} E_CONFIG_UNKNOWN_KEY, E_CONFIG_INVALID */
  validate(): Config {
    return parseConfig(this.#schema, this.values(), (path) => this.place(path))
  }

  /** @returns `FILE:LINE` of the key, or of the nearest section above it */
  place(path: readonly PropertyKey[]): string {
    const full = this.#locate(path)
    for (let depth = full.length; depth > 0; depth--) {
      const start = this.#startOf(full.slice(0, depth))
      if (start !== undefined) return `${this.file}:${this.#lines.linePos(start).line}`
    }
    return this.file
  }

  /**
   * Changes one key; comments and order stay.
   *
   * @param text - the value as typed on a command line
   * @throws {CodedError} E_CONFIG_UNKNOWN_KEY, E_CONFIG_INVALID, E_CONFIG_IDLE; the file is untouched then
   */
  set(key: string, text: string): void {
    const info = this.#schema.keys.get(key)
    if (info === undefined) throw unknownKey(this.#schema.keys, key)
    if (info.isIdle)
      throw new CodedError('E_CONFIG_IDLE', `${key} was not set, because this key has no effect`, {
        hint: 'a configuration file that contains the key still loads',
      })
    const path = this.#locate(key.split('.'))
    for (let depth = 1; depth < path.length; depth++) {
      const section = path.slice(0, depth)
      if (this.#yaml.getIn(section) === null) this.#yaml.setIn(section, this.#yaml.createNode({}))
    }
    this.#yaml.setIn(path, fromText(info, text))
    try {
      // The new value is not in the file yet, so it has no line number.
      parseConfig(this.#schema, this.values(), (at) =>
        `${at.join('.')}.`.startsWith(`${key}.`) ? 'not set' : this.place(at),
      )
    } catch (error) {
      if (codeOf(error) !== 'E_CONFIG_INVALID') throw error
      const hint = `${this.file} is unchanged${howToSetTogether(key, error)}`
      throw new CodedError('E_CONFIG_INVALID', messageOf(error), { hint })
    }
  }

  /** Replaces the file. If it is a symbolic link, its target is replaced. */
  async write(): Promise<void> {
    await writeFileDurable(await realpath(this.file).catch(() => this.file), this.toString())
  }

  toString(): string {
    return this.#yaml.toString()
  }

  #locate(path: readonly PropertyKey[]): PropertyKey[] {
    const wrapped = this.#yaml.hasIn([WRAPPER]) && !this.#yaml.hasIn(path.slice(0, 1))
    return wrapped ? [WRAPPER, ...path] : [...path]
  }

  #startOf(path: PropertyKey[]): number | undefined {
    const parent = this.#yaml.getIn(path.slice(0, -1), true)
    const last = path.at(-1)
    const pair = isMap(parent) ? parent.items.find(({ key }) => isScalar(key) && key.value === last) : undefined
    const node = pair?.key ?? this.#yaml.getIn(path, true)
    return isNode(node) ? node.range?.[0] : undefined
  }
}

/**
 * Finds a character that looks like a space where YAML needs a real one. Text that is pasted from a web page has such
 * characters. They may stand in comments, within quotes, and between the words of a value.
 */
function findOddSpace(text: string, yaml: Document): number | undefined {
  let found: number | undefined
  visit(yaml, {
    Scalar(_, { type, range }) {
      if (type !== 'PLAIN' || !range) return undefined
      const at = text.slice(range[0], range[1]).search(ODD_SPACE)
      found = at < 0 ? undefined : range[0] + at
      return at < 0 ? undefined : visit.BREAK
    },
  })
  return found
}

function toPlain(keys: Keys, yaml: Document): unknown {
  const copy = yaml.clone()
  keepText(keys, copy.contents, [])
  // maxAliasCount 0 would refuse aliases; the default bounds their expansion.
  return copy.toJS()
}

/** YAML reads `name: 007` and `name: true` as a number and a switch. Where a key takes text, they mean what was written. */
function keepText(keys: Keys, node: unknown, path: readonly PropertyKey[]): void {
  if (isSeq(node)) for (const [at, item] of node.items.entries()) keepText(keys, item, [...path, at])
  if (isMap(node))
    for (const { key, value } of node.items)
      keepText(keys, value, path.length === 0 && String(key) === WRAPPER ? [] : [...path, String(key)])
  if (!isScalar(node) || node.value === null || typeof node.value === 'string') return
  const [own, outer] = [keyAt(keys, path), keyAt(keys, path.slice(0, -1))]
  const isText = (own?.type === 'text' && own.isFreeText) || (outer?.type === 'list' && outer.isFreeText)
  if (isText && node.source !== undefined) node.value = node.source
}

function dropEmpty(value: unknown): unknown {
  if (value === null || typeof value !== 'object' || Array.isArray(value)) return value
  return Object.fromEntries(
    Object.entries(value)
      .filter(([, inner]) => inner !== null)
      .map(([key, inner]) => [key, dropEmpty(inner)]),
  )
}

function isEmptyScalar(node: unknown): boolean {
  return isScalar(node) && node.value === null
}

function invalid(message: string): CodedError {
  return new CodedError('E_CONFIG_INVALID', message, {
    hint: `correct the line, then check the file with ${kairos('config validate', '')}. If it is beyond repair, move the file away`,
  })
}

/** Keys that need each other, such as a certificate and its key, cannot be set one after the other. */
function howToSetTogether(key: string, error: unknown): string {
  const section = key.slice(0, key.lastIndexOf('.') + 1)
  const missing = isCase(error, 'missing-keys') ? error.details.values! : []
  const names = [key, ...missing].filter((one) => one.startsWith(section)).map((one) => one.slice(section.length))
  if (section === '' || names.length < 2 || names.some((name) => name.includes('['))) return ''
  const value = names.map((name) => `${name}: VALUE`).join(', ')
  return `; set these keys together: ${kairos(`config set ${section.slice(0, -1)}`, '')} "{${value}}"`
}
