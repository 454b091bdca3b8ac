import { execFileSync, spawnSync } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Stage } from '../helpers/processes.ts'

const PROGRAM = `package main

import ("fmt"; "math/rand"; "os"; "strings"; "time")

func main() {
	text, _ := os.ReadFile("/in/book")
	os.WriteFile("/out/upper", []byte(strings.ToUpper(string(text))), 0o644)
	time.Sleep(time.Hour)
	_, err := os.ReadFile("/etc/passwd")
	fmt.Println(os.Args[1], err != nil, time.Now().UTC(), rand.Int())
}
`

describe('a job built by Go', () => {
  let stage: Stage
  before(async () => (stage = await Stage.open()))
  after(() => stage.close())

  it('runs unchanged, and has the same result each time', async () => {
    if (spawnSync('go', ['version']).error) throw new Error('this test needs Go 1.27 on the PATH')
    await writeFile(stage.path('main.go'), PROGRAM)
    await writeFile(stage.path('book'), 'quiet')
    const env = { ...process.env, GOOS: 'wasip1', GOARCH: 'wasm' }
    execFileSync('go', ['build', '-o', 'main.wasm', 'main.go'], { cwd: stage.path(), env })
    const args = ['job', 'run', '--local', stage.path('main.wasm'), 'hello', '-i', `book=${stage.path('book')}`]
    const first = await stage.json('none', [...args, '-o', stage.path('saved')])
    expect(first.stdout).to.match(/^hello true 2000-01-01 01:00:00/)
    expect(await readFile(stage.path('saved', 'upper'), 'utf8')).to.equal('QUIET')
    expect(await stage.json('none', args)).to.deep.equal(first)
  })
})
