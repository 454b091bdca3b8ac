import { existsSync } from 'node:fs'
import { stringify } from 'yaml'
import { kairos } from '../../../protocols/shared/advice.ts'
import { allFeatures } from '../host/catalog.ts'
import { ConfigDocument } from './document.ts'
import { loadConfigWith, type LoadedConfig, type LoadOptions } from './load.ts'
import type { Paths } from './paths.ts'
import { createSchema, type Schema } from './schema.ts'
import { filesOf, layered, WRAPPER } from './source-file.ts'

const HEADER = `# Configuration of a kairos node; ${kairos('config show')} prints every key with its value.\n`

let schema: Promise<Schema> | undefined

/** Returns the schema of the whole configuration, with the sections of all features. */
export function loadSchema(): Promise<Schema> {
  return (schema ??= Promise.all(
    allFeatures().flatMap(({ name, config }) => config?.().then(({ section }) => [name, section] as const) ?? []),
  ).then((sections) => createSchema(Object.fromEntries(sections))))
}

/**
 * Reads the configuration. A flag overrides a `KAIROS_*` variable, which overrides the file, which overrides the default.
 * `checkConfig` says whether the result makes sense as a whole.
 *
 * @throws {CodedError} E_CONFIG_UNKNOWN_KEY or E_CONFIG_INVALID, naming the file and line, the variable or the flag
 */
export async function loadConfig(options: LoadOptions = {}): Promise<LoadedConfig> {
  return loadConfigWith(await loadSchema(), options)
}

/** Reads a configuration file so that it can be changed. A missing file is an empty configuration. */
export async function readConfigFile(file: string): Promise<ConfigDocument> {
  return ConfigDocument.read(await loadSchema(), file)
}

/** Returns the configuration as one file for a backup, or undefined if there is no `becomingone.yaml` to merge into it. */
export async function mergedConfig(path: string): Promise<Buffer | undefined> {
  const files = filesOf(path)
  if (!files.some((file) => file !== path && existsSync(file))) return undefined
  const documents = await Promise.all(files.map(readConfigFile))
  return Buffer.from(stringify({ [WRAPPER]: documents.map((document) => document.values()).reduce(layered) }))
}

/**
 * Writes values into the configuration file, and creates the file if it is missing.
 *
 * @param changes - text by dotted key; a key whose text is undefined stays as it is
 */
export async function writeConfig(
  { paths }: { paths: Paths },
  changes: Record<string, string | undefined>,
): Promise<void> {
  const document = existsSync(paths.config)
    ? await readConfigFile(paths.config)
    : ConfigDocument.parse(await loadSchema(), HEADER, paths.config)
  for (const [key, value] of Object.entries(changes)) if (value !== undefined) document.set(key, value)
  await document.write()
}
