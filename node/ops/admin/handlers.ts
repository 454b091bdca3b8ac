import type { Config } from '../../base/config/schema.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ndjson } from '../../base/http/answer.ts'
import { redact } from '../../base/http/redact.ts'
import type { RowOf } from '../../base/http/route.ts'
import { serve } from '../../base/http/serve.ts'
import * as route from './routes.ts'
import { loadConfig, loadSchema } from '../../base/config/node-config.ts'
import { valueOfKey } from '../../base/config/keys.ts'

export function create(node: NodeContext): RunningFeature {
  const { operations, config } = node
  const { log } = operations
  return {
    handlers: [
      serve(route.showConfig, () => redact(config) as Record<string, unknown>),
      serve(route.explainConfig, () => keysOf(node)),
      serve(route.stopNode, () => {
        operations.stop()
        return { stopping: true }
      }),
      serve(route.setLogLevel, ({ params: { level, component } }) => log.level(level, component)),
      serve(route.showLog, () => ({ lines: log.recent(), level: node.log.level() })),
      // Answer at once, without waiting for a first line.
      serve(route.tailLog, (call) => ndjson(call, log.tail(call.signal), { live: true })),
    ],
  }
}

async function* keysOf({ config, paths }: NodeContext): AsyncGenerator<RowOf<typeof route.explainConfig>> {
  const { keys } = await loadSchema()
  const shown = redact(config) as Config
  // `doctor` reports a file that cannot be read.
  const next = await loadConfig({ path: paths?.config }).catch(() => undefined)
  const inFile = next && (redact(next.config) as Config)
  for (const { key, type, isIdle, allowed, default: initial = null, description } of keys.values()) {
    if (type === 'section' || isIdle || key.includes('[]')) continue
    const value = valueOfKey(keys, shown, key) ?? null
    const saved = next?.sources[key] === 'file' ? (valueOfKey(keys, inFile!, key) ?? null) : value
    yield {
      key,
      value,
      ...(JSON.stringify(saved) !== JSON.stringify(value) && { saved }),
      default: initial,
      allowed,
      description,
    }
  }
}
