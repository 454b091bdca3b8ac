import { mkdir, mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { enginePlaces, setInstalledProgram } from '../../../../../node/base/host/optional-packages.ts'
import { findingFacts } from '../../../../../node/extras/ops/watch/node-facts.ts'
import { expiryFindings } from '../../../../../node/extras/ops/update/expiry.ts'
import { viewOf } from '../../../../../node/extras/ops/update/view.ts'
import { needs } from '../../../../helpers/systems.ts'

const DAY_MS = 86_400_000

describe('updates over the years', () => {
  const view = viewOf({ confirmed: JSON.stringify({ cid: 'one', version: '2.0.0', expiresMs: 90 * DAY_MS }) }, [])
  const root = { version: 1, expires: new Date(730 * DAY_MS).toISOString() }
  const alerts = (day: number, running: string) =>
    findingFacts(expiryFindings(view, root, running, day * DAY_MS), 0).map(({ id }) => id)

  it('raise an alert four weeks before the root expires, and keep it up afterwards', () => {
    expect([701, 702, 900].map((day) => alerts(day, '2.0.0'))).to.deep.equal([[], ['update-root'], ['update-root']])
  })

  it('raise an alert before a release expires only where it is still needed', () => {
    expect([alerts(61, '1.0.0'), alerts(62, '1.0.0'), alerts(62, '2.0.0')]).to.deep.equal([[], ['update-release'], []])
  })

  it('look for engines beside the installed program, to which the command is a link', async function () {
    needs(this, 'POSIX')
    const folder = await realpath(await mkdtemp(join(tmpdir(), 'kairos-engines-')))
    try {
      const modules = join(folder, 'lib/node_modules')
      await mkdir(join(modules, 'kairos'), { recursive: true })
      await writeFile(join(modules, 'kairos/bin.js'), '')
      await symlink(join(modules, 'kairos/bin.js'), join(folder, 'kairos'))
      setInstalledProgram(join(folder, 'kairos'))
      expect(enginePlaces(folder, 'node-seal')).to.include(modules)
    } finally {
      setInstalledProgram(undefined)
      await rm(folder, { recursive: true })
    }
  })
})
