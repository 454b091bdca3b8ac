import type { Manifest } from './manifest.ts'
import type { ModelRow } from './schemas.ts'

/** One file of a model that is being added. */
export interface ModelFile {
  /** Relative to the model's directory, with `/` between names. */
  path: string
  size: number
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>
  /** The hash that the bytes must have, in hexadecimal. */
  sha256?: string | undefined
}

/** What the registry cannot learn from the files. Files in a format of Kairos's own need `format` and `task`. */
export type ManifestFields = { [Key in Exclude<keyof Manifest, 'v' | 'files'>]?: Manifest[Key] | undefined }

export interface NewModel {
  name: string
  files: AsyncIterable<ModelFile> | Iterable<ModelFile>
  about?: ManifestFields
  /** The size of all files, so that the quota can be checked before the first one is read. */
  bytes?: number | undefined
  /** How many earlier versions stay pinned. The default is the number that the model already has. */
  keep?: number | undefined
  /** The words of `--share`. Without them, the model keeps its audience. */
  share?: string[] | undefined
}

/** One version of a model. */
export interface Model {
  name: string
  cid: string
  manifest: Manifest
}

/** What models provides to other features, on a full node. */
export interface Models {
  /**
   * Stores the files, pins them and moves the name. Equal files give an equal CID.
   *
   * @throws {CodedError} E_MODEL_NAME, E_MODEL_UNSAFE, E_MODEL_CORRUPT, E_QUOTA, E_NAME_CHANGED
   */
  add(model: NewModel, signal: AbortSignal): Promise<Model>
  /** Returns the CID that `add` would replace. @throws {CodedError} E_MODEL_NAME if the name is not that of a model */
  replacedBy(name: string): Promise<string | undefined>
  /** Returns the current version. @throws {CodedError} E_NO_MODEL */
  get(name: string, signal: AbortSignal): Promise<Model>
  /** Reads one file of a model. `manifest.files` has its size. */
  read(model: Model, path: string, signal: AbortSignal): AsyncIterable<Uint8Array>
  /** Lists the models of the cell, also on a light node. */
  list(signal: AbortSignal): Promise<ModelRow[]>
  /** Computes one vector for each text, on whichever member can run the model, or with `isLocal` only on this node. */
  embed(
    name: string,
    texts: readonly string[],
    signal: AbortSignal,
    options?: { isLocal?: boolean },
  ): Promise<Float32Array[]>
}
