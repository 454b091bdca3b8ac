// This checkout as a later release might be: it knows further versions of the agreed commands and the chain, and migrates a file.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { defineCommand, requestOf } from '../../consensus/cell-state/index.ts'
import { allFeatures, registerFeatures } from '../../node/base/host/catalog.ts'
import { defineFeature } from '../../node/base/host/feature.ts'
import { afterTrial, declareFormat, ownFormats } from '../../node/base/host/trial.ts'
import { defineRoute } from '../../node/base/http/route.ts'
import { serve } from '../../node/base/http/serve.ts'
import { nothing } from '../../node/base/http/shapes.ts'
import '../../node/features.ts'
import { loadCommands } from '../../node/mesh/cell/command-table.ts'

const since = (await loadCommands()).version + 1
const later = defineCommand({ type: 'later', since, schema: {}, grows: 0, apply: () => ({ ok: true }) })
const useLater = defineRoute({
  method: 'POST',
  path: '/api/v1/later',
  policy: 'admin',
  subject: [],
  summary: 'Agrees on a command at which the earlier release would halt.',
  params: nothing,
  answers: { document: z.object({}) },
})

const feature = defineFeature({
  name: 'later',
  routes: async () => ({ useLater }),
  commands: async () => ({ COMMANDS: [later] }),
  service: async () => ({
    create: ({ cellState, paths }) => ({
      start() {
        declareFormat('chain', ownFormats()['chain']! + 1)
        return afterTrial(() => writeFile(join(paths.root, 'migrated'), ''))
      },
      handlers: [serve(useLater, () => cellState!.submit(requestOf(later, {})).then(() => ({})))],
    }),
  }),
})
registerFeatures([...allFeatures(), feature])
await import('../../node/main.ts')
