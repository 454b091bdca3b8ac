import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../../helpers/kairos.ts'
import { Stage } from '../../helpers/processes.ts'
import { runAsTyped } from '../../helpers/shell-pages.ts'

const TUTORIALS = join(ROOT, 'docs/start')

describe('the tutorials', () => {
  let stage: Stage
  beforeEach(async () => {
    stage = await Stage.open()
  })
  afterEach(() => stage.close())

  for (const file of ['t-sync.md', 'glyphs-and-memory.md', 'files.md', 'sensor.md', 'application.md', 'pin.md']) {
    it(`${file} runs as written, prints what it shows, and stops what it started`, async () => {
      const { script, shown } = partsOf(readFileSync(join(TUTORIALS, file), 'utf8'))
      const { code, stdout, stderr } = await runAsTyped(stage, file === 'pin.md' ? onRunningNode(script) : script)
      expect(code, `${stdout}\n${stderr}`).to.equal(0)
      expect(shown, 'the output that the page shows').not.to.have.length(0)
      for (const line of shown) expect(stdout, stdout).to.match(patternOf(line))
    })
  }
})

/** That page begins with an installed command and a running node. */
const onRunningNode = (script: string): string => `
mkdir -p .kairos/pin && cd .kairos/pin
kairos() { npx kairos --path node "$@"; }
kairos init --name desk --profile test
kairos run 2>node.log &
until kairos status >/dev/null 2>&1; do sleep 0.2; done
${script}
kairos stop
wait`

/** A `sh` block is typed, a `js` or `ts` block is saved under the name in its first line, and a `text` block is output. */
function partsOf(page: string): { script: string; shown: string[] } {
  const commands: string[] = []
  const shown: string[] = []
  for (const [, language, text = ''] of page.matchAll(/^```(\w*)\n(.*?)\n```$/gms)) {
    if (language === 'sh') commands.push(text)
    else if (language === 'js' || language === 'ts')
      commands.push(`cat >${/^\/\/ (\S+)/.exec(text)![1]} <<'END'\n${text}\nEND`)
    else if (language === 'text') shown.push(...text.split('\n'))
  }
  return { script: commands.join('\n'), shown }
}

/** `…` matches any text, and the width of a column may differ. */
function patternOf(line: string): RegExp {
  const literal = line.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&')
  return new RegExp(`^${literal.replaceAll('…', '.*').replace(/ +/g, ' +')}$`, 'm')
}
