/** What each feature stores before a backup, what it does afterwards, and what it must do after each kind of restore. */
import { BinaryWriter } from '@bufbuild/protobuf/wire'
import assert from 'node:assert/strict'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { tinyLlama } from '../compute/model-files.ts'
import { ROOT } from '../kairos.ts'
import { eventually } from '../processes.ts'
import type { Cell } from './cell.ts'

interface Data {
  fill?(cell: Cell): Promise<unknown>
  /** Runs after the backups were made. */
  later?(cell: Cell): Promise<unknown>
  use(cell: Cell): Promise<unknown>
}

const AGENT = 'export default { add(n, me) { return (me.state.n = (me.state.n ?? 0) + n) } }'
const FUNCTION = 'export default { fetch: () => new Response("hello") }'
const BOX = join(ROOT, 'bootstrap/glyphs/box.md')
const SIGNALS = ['heat --push --level --slot 1h --keep 1d', 'home --push --series --keep 1d']
const reading = (cell: Cell, hour: number) => cell.file('readings.csv', `time,value\n2025-01-31 ${hour}:00,${hour}.5\n`)

const answers = (command: string, said = /./): Data => ({ use: (cell) => cell.says(command, said) })

async function visit(cell: Cell): Promise<string> {
  const { host, port } = new URL(await cell.did('function url greet'))
  return (await fetch(`http://127.0.0.1:${port}/`, { headers: { 'x-forwarded-host': host } })).text()
}

async function addSignals(cell: Cell): Promise<void> {
  for (const signal of SIGNALS) await cell.did(`signal add ${signal}`)
}

/** Asks for all readings of a signal as Prometheus does. Neither the request nor the answer is really compressed. */
async function readRemotely(cell: Cell, signal: string): Promise<Buffer> {
  const query = new BinaryWriter().uint32(0x0a).fork().uint32(0x10).int64(Date.now())
  const request = query
    .uint32(0x1a)
    .fork()
    .uint32(0x12)
    .string('signal')
    .uint32(0x1a)
    .string(signal)
    .join()
    .join()
    .finish()
  const read = async (name: string) => (await readFile(cell.path(`desk/${name}`), 'utf8')).trim()
  const answer = await fetch(`${await read('api')}/api/v1/prometheus/read`, {
    method: 'POST',
    headers: { authorization: `Bearer ${await read('api.token')}`, 'content-type': 'application/x-protobuf' },
    body: Uint8Array.of(request.length, (request.length - 1) << 2, ...request),
  })
  const body = Buffer.from(await answer.arrayBuffer())
  assert.equal(answer.status, 200, body.toString())
  return body
}

async function expectStored(cell: Cell, folder: string): Promise<void> {
  await cell.says(`folder status ${folder} --wait`, /state: +in sync/)
  const to = cell.newPath()
  await cell.did(`folder restore ${folder} --to ${to}`)
  assert.equal(await readFile(join(to, 'thesis.txt'), 'utf8'), 'second draft')
}

const FILES: Record<string, Data> = {
  content: {
    fill: async (cell) =>
      (cell.made.cid = await cell.did(`add -Q --pin --wait ${await cell.file('note', 'A lighthouse')}`)),
    use: (cell) => cell.says('repo verify', /blocks/),
  },
  pins: {
    later: async (cell) => cell.did(`add --pin ${await cell.file('later', 'later')}`),
    async use(cell) {
      if (!cell.has.content) {
        cell.wasTold(/Each pin waits until `kairos add`/)
        await cell.did(`add ${cell.path('note')}`)
        await cell.did(`pin recover ${cell.made.cid}`)
      }
      await cell.says(`pin status ${cell.made.cid}`, /pinned/)
      await cell.did('repo gc')
      await cell.says(`cat ${cell.made.cid}`, /^A lighthouse$/m)
    },
  },
  names: {
    async fill(cell) {
      await cell.did(`name set site ${cell.made.cid}`)
      cell.made.ipns = await cell.did('name publish site')
    },
    later: async (cell) => cell.did(`name set site ${await cell.did(`add -Q ${await cell.file('page', 'page')}`)}`),
    async use(cell) {
      assert.equal(await cell.did('name get site'), cell.made.cid)
      if (!cell.has.key) cell.wasTold(/IPNS addresses.*`name publish`/)
      assert.equal((await cell.did('name publish site')) === cell.made.ipns, cell.has.key)
    },
  },
  gateway: {
    fill: (cell) => cell.did(`pin add ${cell.made.cid} --public`),
    async use(cell) {
      assert.match(cell.made.confirmed, /Confirmed: public/)
      await cell.says('gateway ls', /\.ipfs\.localhost/)
    },
  },
  shares: {
    fill: (cell) => cell.did('share all'),
    async use(cell) {
      assert.match(cell.made.confirmed, /Confirmed: all/)
      await cell.says('share ls', /^all .* mesh /m)
    },
  },
  'shared-content': answers('share ls', /^chain /m),
  search: {
    fill: (cell) => cell.says('search lighthouse --wait', /A lighthouse/),
    use: (cell) => cell.says('search lighthouse --wait', /A lighthouse/),
  },
  hosting: {
    async fill(cell) {
      await cell.says('host allow desk --space 10MiB', /may keep/, 'friend')
      await cell.did('host allow friend --space 10MiB')
      cell.made.hosted = await cell.did(`add -Q --pin ${await cell.file('hosted', 'kept by a friend')}`)
      await cell.did(`pin add ${cell.made.hosted} --with friend --wait`)
      cell.made.guest = await cell.did(`add -Q --pin ${await cell.file('guest', 'kept for a friend')}`, 'friend')
      await cell.did(`pin add ${cell.made.guest} --with desk --wait`, 'friend')
    },
    async use(cell) {
      if (!cell.has.key) {
        cell.wasTold(/hosts and tenants.*--without.*kairos host rm/)
        await cell.did(`pin add ${cell.made.hosted} --without friend`)
        await cell.did('host rm friend --now --yes')
        return
      }
      cell.wasTold(/hosts still keep .* `kairos pin ls`/)
      for (const cid of [cell.made.hosted, cell.made.guest]) await cell.says(`pin status ${cid}`, /pinned/)
      await cell.says(`cat ${cell.made.hosted}`, /kept by a friend/)
      await cell.did(`pin add ${cell.made.cid} --with friend --wait`)
    },
  },
  folders: {
    async fill(cell) {
      await mkdir(cell.path('docs'))
      await cell.file('docs/thesis.txt', 'first draft')
      cell.made.folder = JSON.parse(
        await cell.did(`folder add ${cell.path('docs')} --key-file ${cell.path('docs.key')} --json`),
      ).id
      await cell.says('folder status docs --wait', /in sync/)
    },
    async later(cell) {
      await cell.file('docs/thesis.txt', 'second draft')
      await cell.says('folder status docs --wait', /in sync/)
    },
    async use(cell) {
      const { key, stores, content } = cell.has
      const [rejoin, remove] = [
        `folder join docs ${cell.path('docs')}`,
        `folder rm ${cell.made.folder.slice(0, 12)} --everywhere`,
      ]
      if (!stores) cell.wasTold(/directories that it synced.*`folder join`/)
      if (key && content && !stores) await cell.did(rejoin)
      if (key && content) return expectStored(cell, 'docs')
      await cell.says(stores ? 'folder status docs' : rejoin, new RegExp(remove))
      if (!key) await cell.says('doctor --all', /no owner of folder/)
      if (content) {
        const to = cell.newPath()
        await cell.did(`folder recover ${to} --key-file ${cell.path('docs.key')}`)
        assert.equal(await readFile(join(to, 'thesis.txt'), 'utf8'), 'first draft')
      }
      await cell.did(`${remove} --yes`)
      await cell.did(`folder add ${cell.path('docs')}`)
      await expectStored(cell, 'docs')
    },
  },
  'folder-home': answers('folder history docs', /baf/),
  'folder-members': answers('invite --folder docs --as reader'),
  https: {
    fill: async (cell) => (cell.made.link = await cell.did('folder link docs thesis.txt')),
    async use(cell) {
      assert.equal(await cell.statusOfLink(cell.made.link), 410)
      assert.equal(await cell.statusOfLink(await cell.did('folder link docs thesis.txt')), 200)
    },
  },
}

const STATE: Record<string, Data> = {
  kv: {
    fill: async (cell) => cell.did(`kv set mode fast --lease ${await cell.did('kv lease grant 1h')}`),
    later: async (cell) => (cell.made.revision = await cell.did('kv set mode slow -q')),
    async use(cell) {
      assert.equal(await cell.did('kv get mode'), 'fast')
      assert.ok(Number(await cell.did('kv set mode steady -q')) > Number(cell.made.revision))
    },
  },
  schemas: {
    fill: async (cell) =>
      cell.did(`schema add order ${await cell.file('order', '{"type":"object"}')} --bind kv:orders/`),
    async use(cell) {
      await cell.says('schema get order', /"object"/)
      await cell.says('kv set orders/1 7', /E_SCHEMA/)
      await cell.did('kv set orders/1 {}')
    },
  },
  tokens: {
    async fill(cell) {
      const rule = 'forbid (principal, action == Action::"name.set", resource == Area::"prod");'
      await cell.did(`policy set ${await cell.file('policy', rule)}`)
      cell.made.token = await cell.did('token create shop --allow pin.read -q')
    },
    async use(cell) {
      cell.wasTold(/tokens are void/)
      await cell.says(`pin ls --token ${cell.made.token}`, /E_TOKEN|E_UNAUTH/)
      await cell.did(`pin ls --token ${await cell.did('token create shop --allow pin.read -q')}`)
      await cell.says('policy get', /forbid/)
    },
  },
  etcd: {
    fill: (cell) => cell.did(`token create patroni --allow kv.read --certificate ${cell.newPath()}`),
    use: (cell) => cell.did(`token create patroni --allow kv.read --certificate ${cell.newPath()}`),
  },
  registers: {
    async fill(cell) {
      await cell.did('space create trip')
      await cell.did('reg set trip/plan north')
    },
    later: (cell) => cell.did('reg set trip/food rice'),
    async use(cell) {
      if (cell.has.stores) await cell.says('reg get trip/plan', /north/)
      else {
        cell.wasTold(/registers.*`space create`/)
        await cell.says('space create trip', /can be written|exists/)
      }
      await cell.says('reg set trip/plan south', /south/)
    },
  },
  topics: answers('topic pub kitchen 21', /published 1/),
}

const COMPUTE: Record<string, Data> = {
  models: {
    async fill(cell) {
      await writeFile(cell.path('tiny.gguf'), tinyLlama('tiny'))
      await cell.did(`model add ${cell.path('tiny.gguf')} --name tiny`)
    },
    async use(cell) {
      await cell.says('model ls', /tiny/)
      if (!cell.has.content) await cell.did(`model add ${cell.path('tiny.gguf')} --name tiny`)
      await cell.says('model show tiny', /context: +256/)
    },
  },
  learn: {
    fill: async (cell) => cell.did(`data add visits ${await cell.file('visits', 'x,kind\n1,a\n')} --budget 8`),
    async use(cell) {
      if (!cell.has.stores) {
        cell.wasTold(/data sets.*`data add`/)
        await cell.did(`data add visits ${cell.path('visits')} --budget 8`)
      }
      cell.wasTold(/budgets are frozen.*data confirm/)
      await cell.says('data ls', /frozen/)
      await cell.says('data confirm visits --spent 1', /1 is spent/)
    },
  },
  tally: {
    fill: (cell) => cell.says('tally open votes --counters yes --trustees friend', /votes/),
    async use(cell) {
      if (!cell.has.key) return cell.says('tally ls', /no tally/)
      cell.wasTold(/Open tallies are lost/)
      await cell.says('tally close votes', cell.has.stores ? /the tally is lost/ : /opened no tally/)
      await cell.did('tally open ballot --counters yes --trustees friend')
    },
  },
  jobs: {
    fill: async (cell) => cell.did(`job run ${await cell.file('job.js', 'export default () => 42')}`),
    later: async (cell) => cell.did(`job run ${await cell.file('later.js', 'export default () => 43')}`),
    async use(cell) {
      await cell.says('job ls', /done/)
      assert.match(await cell.did(`job run ${cell.path('job.js')}`), /42/)
    },
  },
  agents: {
    async fill(cell) {
      await cell.did(`agent start counter ${await cell.file('agent.js', AGENT)}`)
      await cell.did('agent ask counter add 1')
    },
    later: (cell) => cell.did('agent ask counter add 10'),
    async use(cell) {
      if (!cell.has.key) {
        cell.wasTold(/agents.*`agent start`/)
        await cell.did(`agent start counter ${cell.path('agent.js')}`)
      }
      assert.equal(await cell.did('agent ask counter add 2'), cell.has.key ? '3' : '2')
    },
  },
  functions: {
    fill: async (cell) => cell.did(`function deploy greet ${await cell.file('greet.js', FUNCTION)}`),
    async use(cell) {
      if (!cell.has.key) {
        cell.wasTold(/functions.*function deploy/)
        await cell.did(`function deploy greet ${cell.path('greet.js')}`)
      } else assert.match(cell.made.confirmed, /Confirmed: function greet/)
      await eventually('the function answers', async () => (await visit(cell)) === 'hello')
    },
  },
}

const SENSING: Record<string, Data> = {
  glyphs: {
    fill: async (cell) => (cell.made.glyph = JSON.parse(await cell.did(`glyph add ${BOX} --json`)).cid),
    async use(cell) {
      await cell.says('glyph ls', /box/i)
      cell.made.shown = cell.has.content ? cell.made.glyph : await cell.did(`glyph add ${BOX} -q`)
      await cell.says(`glyph show ${cell.made.shown}`, /box/i)
    },
  },
  suggestions: answers('glyph suggest focus', /box/i),
  gatherings: {
    fill: (cell) => cell.did(`practice gather ${cell.made.glyph} --at 1d --for 10m --share`),
    async use(cell) {
      if (!cell.has.stores) return cell.wasTold(/gatherings.*`practice gather`/)
      await cell.says('practice gatherings', /10m/)
    },
  },
  reminders: {
    fill: (cell) => cell.did(`practice remind ${cell.made.glyph} --at 21:30`),
    async use(cell) {
      if (!cell.has.stores) {
        cell.wasTold(/reminders.*`practice remind`/)
        await cell.did(`practice remind ${cell.made.shown} --at 21:30`)
      }
      await cell.says('practice ls', /21:30/)
    },
  },
  signals: {
    fill: addSignals,
    async use(cell) {
      if (!cell.has.stores) {
        cell.wasTold(/signals.*`kairos signal add`/)
        await addSignals(cell)
      }
      await cell.says('signal ls', /heat/)
    },
  },
  readings: {
    async fill(cell) {
      await cell.says(`signal import heat ${await reading(cell, 12)}`, /imported 1/)
      for (const room of ['hall', 'attic'])
        await cell.says(`signal import home ${await reading(cell, 12)} --tag room=${room}`, /imported 1/)
      await cell.did('signal erase home --from 2025-01-31 --where room=attic --yes')
    },
    later: async (cell) => cell.did(`signal import heat ${await reading(cell, 13)}`),
    async use(cell) {
      for (const name of cell.has.content ? [] : ['heat', 'home']) {
        const [, forget] = cell.wasTold(new RegExp(`readings are gone.*\`kairos (signal forget ${name} \\w+)\``))
        await cell.did(`${forget} --yes`)
      }
      await cell.says(`signal import heat ${await reading(cell, 14)}`, /imported 1/)
      await cell.says('signal export heat', cell.has.content ? /12\.5[^]*14\.5|14\.5[^]*12\.5/ : /14\.5/)
      await cell.says(`signal import home ${await reading(cell, 14)} --tag room=cellar`, /imported 1/)
      const rooms = (await cell.did('signal export home')).match(/(?<=room=)\w+/g)
      assert.deepEqual(rooms?.toSorted(), cell.has.content ? ['cellar', 'hall'] : ['cellar'])
    },
  },
  'remote-read': {
    async use(cell) {
      assert.ok((await readRemotely(cell, 'home')).includes('cellar'))
    },
  },
  journal: answers('journal head', /kairos\.mesh\//),
  memory: {
    async fill(cell) {
      cell.made.moment = JSON.parse(await cell.did('memory snapshot --note meter --json')).time
      await cell.did('memory keep')
    },
    async use(cell) {
      await cell.says(`memory ${cell.made.moment}`, /note: +meter/)
      await cell.says('memory seal', /bafy.* open/)
    },
  },
  witness: answers('witness key', /\+[0-9a-f]{8}\+/),
}

const OPERATIONS: Record<string, Data> = {
  membership: {
    fill: (cell) => cell.did('invite --role light'),
    use: (cell) => cell.says('invite --role light'),
  },
  cell: answers('members ls', /desk.*voter/),
  chain: answers('chain status', /epoch/),
  channels: {
    fill: (cell) => cell.did(`channel add ops --webhook ${cell.receiver.url}`),
    async use(cell) {
      if (!cell.has.key) {
        cell.wasTold(/`kairos channel add`: ops/)
        await cell.did(`channel add ops --webhook ${cell.receiver.url}`)
      }
      await cell.says('channel test ops', /accepted the test/)
    },
  },
  watch: {
    async fill(cell) {
      await cell.did('alert to ops')
      await cell.did('alert silence lag --for 1h')
    },
    use: (cell) => cell.says('alert ls --json', /"ops"/),
  },
  status: answers('doctor --all', /cell/),
  admin: answers('config validate', /valid/),
  tasks: answers('task ls', /coherence history/),
  maintenance: answers('stable check', /The mesh is/),
  backup: {
    use: (cell) => cell.did(`backup -o ${cell.newPath()}${cell.has.content ? '' : ' --no-content'}`),
  },
}

/** By the names in node/features.ts. Each entry may rely on those before it. */
export const DATA: Record<string, Data> = { ...FILES, ...STATE, ...COMPUTE, ...SENSING, ...OPERATIONS }

/** These features have no entry: they store nothing, or only what they work out again, or they need outside systems. */
export const WITHOUT_DATA = [
  'time',
  'time-api',
  'monitoring',
  'rpc',
  'read',
  'du',
  'verify',
  'network',
  'departures',
  'webrtc',
  'query',
  'calls',
  'attest',
  'ipfs',
  'pinning',
  'kubo',
  'cluster',
  'practice',
  'gates',
  'resolutions',
  'coherence',
  'clocks',
  'forecast',
  'risks',
  'rollups',
  'update',
  'quarantine',
  'replace',
  'recover',
  'public-peer',
  'chaos',
  'scale',
  'page',
]
