import { existsSync } from 'node:fs'
import type { Workplace } from './base/cli/workplace.ts'
import { ConfigDocument } from './base/config/document.ts'
import { valueOfKey, type Keys } from './base/config/keys.ts'
import { loadConfigWith, type LoadedConfig, type LoadOptions } from './base/config/load.ts'
import { createSchema, type Config, type Schema } from './base/config/schema.ts'
import { FEATURES } from './features.ts'

const HEADER = '# Configuration of a kairos node; `kairos config show` prints every key with its value.\n'

const sections = await Promise.all(
  FEATURES.flatMap(({ name, config }) =>
    config === undefined ? [] : [config().then(({ section }) => [name, section] as const)],
  ),
)

const schema = createSchema(Object.fromEntries(sections))

/** The schema of the whole configuration, with the sections of all features. */
export const configSchema: Schema['type'] = schema.type

export const KEYS: Keys = schema.keys

/**
 * Reads the configuration. A flag overrides a `KAIROS_*` variable, which overrides the file, which overrides the default.
 * `checkConfig` says whether the result makes sense as a whole.
 *
 * @throws {CodedError} E_CONFIG_UNKNOWN_KEY or E_CONFIG_INVALID, naming the file and line, the variable or the flag
 */
export function loadConfig(options: LoadOptions = {}): Promise<LoadedConfig> {
  return loadConfigWith(schema, options)
}

/** Reads a configuration file so that it can be changed. A missing file is an empty configuration. */
export function readConfigFile(file: string): Promise<ConfigDocument> {
  return ConfigDocument.read(schema, file)
}

export function parseConfigFile(text: string, file: string): ConfigDocument {
  return ConfigDocument.parse(schema, text, file)
}

/**
 * Writes values into the configuration file, and creates the file if it is missing.
 *
 * @param changes - text by dotted key; a key whose text is undefined stays as it is
 */
export async function writeConfig({ paths }: Workplace, changes: Record<string, string | undefined>): Promise<void> {
  const document = existsSync(paths.config) ? await readConfigFile(paths.config) : parseConfigFile(HEADER, paths.config)
  for (const [key, value] of Object.entries(changes)) if (value !== undefined) document.set(key, value)
  await document.write()
}

/** @throws {CodedError} E_CONFIG_UNKNOWN_KEY */
export function getKey(config: Config, key: string): unknown {
  return valueOfKey(KEYS, config, key)
}
