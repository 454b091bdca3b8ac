import { cp } from 'node:fs/promises'
import { document, eventually, Stage } from '../../helpers/processes.ts'

const PROFILE = ['--profile', 'test', '-q']

describe('a node whose directory is cloned, and both run', () => {
  let stage
  const says = (node, text) =>
    eventually(`${node} says: ${text}`, async () => {
      const { warnings } = await document(stage.path(node), 'status')
      return warnings.some((warning) => warning.includes(text))
    })

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', ...PROFILE])
    await stage.run('one')
  })
  after(() => stage.close())

  for (const role of ['light', 'witness', 'relay', 'full']) {
    it(`is named by its peer, by the original and by the copy: ${role}`, async () => {
      const ticket = (await stage.did('one', ['invite', '--role', role, '--allow', 'all', '-q'])).trim()
      await stage.did(role, ['join', ticket, '--name', role, ...PROFILE])
      if (role === 'full') {
        const voter = await stage.run(role)
        await eventually('it votes', async () => (await document(stage.path('one'), 'cell'))?.voters.length === 2)
        await voter.stop()
      }
      await cp(stage.path(role), stage.path(`${role}-copy`), { recursive: true })
      const both = [await stage.run(role), await stage.run(`${role}-copy`)]
      await says('one', `two machines use the key of ${role}`)
      for (const node of [role, `${role}-copy`]) await says(node, 'the key of this node, as seen by one')
      await eventually('doctor fails', async () => /BAD +keys/.test((await stage.kairos(role, ['doctor'])).stdout))
      await Promise.all(both.map((node) => node.stop()))
    })
  }
})
