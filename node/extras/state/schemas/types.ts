/** What a schema can be bound to: keys, registers or topics. */
export type BindingKind = 'kv' | 'reg' | 'topic'

/** A value that is about to be written or published. Bytes are read as UTF-8. */
export interface Written {
  key: string | Uint8Array
  value: string | Uint8Array
}

/** What schemas provides to other features. */
export interface Schemas {
  /** A light node brings its copy of the schemas up to date, if it can. */
  refresh?(): Promise<void>
  /**
   * @returns for each value, why its schema refuses it, or undefined
   * @throws {CodedError} E_SCHEMA_COSTLY
   */
  problems(kind: BindingKind, values: readonly Written[]): (string | undefined)[]
}

/** A JSON Schema whose references are expanded or linked, and whose annotations are removed. */
// oxlint-disable-next-line no-explicit-any -- the meta-schema has checked the value of each keyword
export type Schema = boolean | Record<string, any>
