import { ConfigDocument } from './config/document.ts'
import { valueOfKey, type Keys } from './config/keys.ts'
import { loadConfigWith, type LoadedConfig, type LoadOptions } from './config/load.ts'
import { createSchema, type Config, type Schema } from './config/schema.ts'
import { FEATURES } from './features.ts'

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

/** @throws {CodedError} E_CONFIG_UNKNOWN_KEY */
export function getKey(config: Config, key: string): unknown {
  return valueOfKey(KEYS, config, key)
}
