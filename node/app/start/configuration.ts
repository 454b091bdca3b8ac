// The configuration for programs other than `kairos`, which have not loaded the table of features.
// oxlint-disable-next-line import/no-unassigned-import -- it registers the features
import '../../features.ts'
import { ConfigDocument } from '../../base/config/document.ts'
import type { Keys } from '../../base/config/keys.ts'
import { loadSchema } from '../../base/config/node-config.ts'
import type { Schema } from '../../base/config/schema.ts'

export { loadConfig, readConfigFile } from '../../base/config/node-config.ts'

const schema = await loadSchema()

export const configSchema: Schema['type'] = schema.type
export const KEYS: Keys = schema.keys

export function parseConfigFile(text: string, file: string): ConfigDocument {
  return ConfigDocument.parse(schema, text, file)
}
