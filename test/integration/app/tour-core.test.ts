import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { bundleVariant } from '../../../bootstrap/build/bundle.js'
import { ROOT } from '../../helpers/kairos.ts'
import { Stage } from '../../helpers/processes.ts'
import { readTour, runAsTyped, withoutUp } from '../../helpers/shell-pages.ts'
import { needs } from '../../helpers/systems.ts'
import { extraOf, withOnlyExtras } from '../../tools/runner/only-extras.ts'

describe('the tour in README.md', () => {
  before(function () {
    needs(this, 'POSIX')
  })
  let stage: Stage
  beforeEach(async () => {
    stage = await Stage.open()
  })
  afterEach(() => stage?.close())

  it('runs on a program that is bundled without any file of an extra', async () => {
    const extras = new Set<string | undefined>()
    const rewrite = (source: string, path: string): string => {
      extras.add(extraOf(path))
      return withOnlyExtras([], source, path)
    }
    const script = pathToFileURL(await bundleVariant(join(ROOT, 'test/helpers/core-only.ts'), { rewrite }))
    expect([...extras]).to.deep.equal([undefined])
    const runner = pathToFileURL(join(ROOT, 'node/run-script.js'))
    const program = `#!/usr/bin/env node\nawait (await import('${runner}')).runScript(new URL('${script}'))`
    await writeFile(stage.path('core.mjs'), program, { mode: 0o755 })
    const { code, stdout, stderr } = await runAsTyped(
      stage,
      `npx kairos help\n${withoutUp(await readTour())}`,
      stage.path('core.mjs'),
    )
    expect(code, `${stdout}\n${stderr}`).to.equal(0)
    expect(stdout)
      .to.match(/^Pin content:\n +add, pin /m)
      .and.not.match(/\b(kv|folder|agent)\b/)
    expect(stdout.trim().split('\n').slice(-2), stdout).to.deep.equal(['stopped', 'stopped'])
  })
})
