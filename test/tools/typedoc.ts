import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { main } from '../../wasm/build/run.ts'
import { installOnDemand } from '../helpers/npm-cache.ts'

// Writes the library's API, with the `typedocOptions` of package.json.
await main('docs', async () => {
  const typedoc = join(await installOnDemand('typedoc'), 'node_modules/typedoc/bin/typedoc')
  process.exitCode = spawnSync(process.execPath, [typedoc], { stdio: 'inherit' }).status ?? 1
})
