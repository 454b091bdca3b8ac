import { execFile, spawnSync } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { mulberry32 } from '../../node/sensing/inputs/ingest/index.ts'
import { fieldValue, parsePoints } from '../../node/sensing/signals/inputs/line-protocol.ts'
import { GO_ENV } from './go.ts'

/** Reads a list of batches, and writes what the parser of InfluxDB's server makes of each. */
const ORACLE = `package main

import (
	"encoding/json"
	"os"
	"time"

	"github.com/influxdata/influxdb/models"
)

func main() {
	models.EnableUintSupport()
	var batches []string
	json.NewDecoder(os.Stdin).Decode(&batches)
	results := []any{}
	for _, batch := range batches {
		points, err := models.ParsePointsWithPrecision([]byte(batch), time.Unix(0, 1), "s")
		found := []any{}
		for _, point := range points {
			fields, fieldErr := point.Fields()
			if fieldErr != nil {
				err = fieldErr
			}
			var seconds any
			if point.Time().Unix() != 0 {
				seconds = point.Time().Unix()
			}
			found = append(found, []any{string(point.Name()), point.Tags().Map(), fields, seconds})
		}
		results = append(results, map[string]any{"points": found, "isRefused": err != nil})
	}
	json.NewEncoder(os.Stdout).Encode(results)
}
`
const NUMBERS =
  '0 -0 21.5 -.5 5. 1e3 1E-7 -2.5e+10 0.1234567890123456789 007 3i -9007199254740991i 42u t F true False TRUE'
const CHARACTERS = [...'abc1°温 ,="\\#\'i.', '😀']

/** Where the parsers differ on purpose. Kairos also reads CRLF and a leading plus, and a bad number costs only its own field. */
const DIFFERENCES = [
  // InfluxDB's two passes over the name of a field disagree about a double backslash.
  /\\\\[ ,=]/,
  // For InfluxDB, a quote in a comment opens a text.
  /^#/,
]
/** InfluxDB ends with the year 2262. A signal refuses such times after the parser. */
const LAST_S = 9_223_372_036

const random = mulberry32(Number(process.env['TEST_SEED'] ?? 1))
const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)]!
const some = <T>(least: number, most: number, make: (at: number) => T): T[] =>
  Array.from({ length: least + Math.floor(random() * (most - least + 1)) }, (_, at) => make(at))

/** Clients cannot escape a backslash before a mark or at the end of a name, so a letter follows each. */
const name = (marks: RegExp): string =>
  `k${some(0, 4, () => pick(CHARACTERS)).join('')}`.replaceAll('\\', '\\z').replace(marks, '\\$&')
const text = (): string =>
  `"${some(0, 6, () => pick([...CHARACTERS, '\n', '\nm value=9 1\n']))
    .join('')
    .replace(/["\\]/g, '\\$&')}"`

function line(): string {
  const tags = some(0, 3, (at) => `,${name(/[ ,=]/g)}${at}=${name(/[ ,=]/g)}`)
  const fields = some(1, 4, (at) => `${name(/[ ,=]/g)}${at}=${random() < 0.3 ? text() : pick(NUMBERS.split(' '))}`)
  const time = pick(['', ' ', ' 1800000000', '  1700000001 ', ' -5'])
  return `${name(/[ ,]/g)}${tags.join('')}${pick([' ', '  '])}${fields.join(',')}${time}`
}

function damaged(whole: string): string {
  const characters = [...whole]
  characters.splice(
    Math.floor(random() * characters.length),
    pick([0, 1]),
    ...pick([[], [pick([...CHARACTERS, '\n'])]]),
  )
  return characters.join('')
}

/** Texts are compared only as such, because no reading comes from them. */
function ours(batch: string) {
  const parsed = [...parsePoints(batch, 's')]
  let isRefused = parsed.some((point) => 'problem' in point)
  const points = parsed.flatMap((point) => {
    if ('problem' in point) return []
    const values = [...point.fields].map(([key, value]) => [key, value.startsWith('"') ? null : fieldValue(value)])
    isRefused ||= values.some(([, value]) => typeof value === 'string') || point.time > LAST_S
    const { measurement, tags } = point.series
    return [[measurement, Object.fromEntries(tags), Object.fromEntries(values), point.time || null]]
  })
  return { points, isRefused }
}

describe('line protocol beside the parser of InfluxDB', function () {
  this.timeout(1_800_000)
  let folder: string

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'kairos-influx-'))
    await writeFile(join(folder, 'go.mod'), 'module oracle\ngo 1.22\nrequire github.com/influxdata/influxdb v1.11.8\n')
    await writeFile(join(folder, 'main.go'), ORACLE)
    await promisify(execFile)('go', ['build', '-mod=mod', '-o', 'oracle'], { cwd: folder, env: GO_ENV })
  })
  after(() => rm(folder, { recursive: true, force: true }))

  function theirs(batches: string[]) {
    const { stdout } = spawnSync(join(folder, 'oracle'), { input: JSON.stringify(batches), maxBuffer: 2 ** 28 })
    const results = JSON.parse(stdout.toString())
    for (const [, , fields] of results.flatMap(({ points }) => points))
      for (const key in fields) fields[key] = typeof fields[key] === 'string' ? null : Number(fields[key])
    return results
  }

  it('gives the same series, values and times for batches as clients write them', () => {
    const batches = some(2000, 2000, () => some(1, 5, () => pick([line(), line(), line(), '', '# note'])).join('\n'))
    for (const [at, expected] of theirs(batches).entries())
      expect(ours(batches[at]!), JSON.stringify(batches[at])).to.deep.equal({ ...expected, isRefused: false })
  })

  it('refuses the damaged lines that InfluxDB refuses, and reads the others alike or refuses them too', () => {
    const batches = some(10_000, 10_000, () => damaged(line())).filter(
      (one) => !DIFFERENCES.some((form) => form.test(one)),
    )
    const refused = { both: 0, onlyHere: 0 }
    for (const [at, expected] of theirs(batches).entries()) {
      const found = ours(batches[at]!)
      if (found.isRefused) refused[expected.isRefused ? 'both' : 'onlyHere'] += 1
      else expect(found, JSON.stringify(batches[at])).to.deep.equal(expected)
    }
    expect(refused.both).to.be.above(1000)
    // InfluxDB takes whatever follows a closing quote into the text, even the time, and has larger numbers.
    expect(refused.onlyHere).to.be.below(batches.length / 100)
  })
})
