import assert from 'node:assert/strict'
import { Household } from '../cell/household.ts'
import { eventually } from '../processes.ts'

/** Opens a household for each test, with the commands that tests of memory share. No argument has a space. */
export function useMemories() {
  let mesh: Household
  const words = (line: string) => line.split(' ').map((word) => (word.startsWith('./') ? mesh.stage.path(word) : word))
  const ran = (node: string, line: string) => mesh.kairos(node, ...words(line))
  const did = (node: string, line: string) => mesh.did(node, ...words(line))
  const json = (node: string, line: string) => mesh.json(node, ...words(line))
  async function says(node: string, line: string, wanted: RegExp, timeoutMs?: number): Promise<void> {
    let said = ''
    const look = () => ran(node, line).then(({ stdout, stderr }) => wanted.test((said = stdout + stderr)))
    await eventually(line, look, timeoutMs).catch(() => assert.fail(`${node}: ${line} lacks ${wanted}: ${said}`))
  }
  beforeEach(async () => void (mesh = await Household.open()))
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
    return mesh.close()
  })
  return {
    mesh: () => mesh,
    ran,
    did,
    json,
    says,
    snapshot: (node: string, note: string) => json(node, `memory snapshot --note ${note}`),
    recalls: (node: string, { time, note }, peer?: string) =>
      says(node, `memory ${time}${peer ? ` --peer ${peer}` : ''}`, new RegExp(`note: +${note}\\n`)),
    async addVoter(name: string, through: string): Promise<void> {
      await mesh.join(name, through, '--role', 'full', '--rights', 'issue')
      await says(name, 'members', new RegExp(`${name} .*voter +voter`))
    },
  }
}
