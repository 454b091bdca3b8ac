import { writeFile } from 'node:fs/promises'
import type { Cases } from '../scene.ts'

async function script(s) {
  const file = `${await s.file()}.js`
  await writeFile(file, 'export default { fetch: () => (console.log("visited"), new Response("hello")) }')
  return file
}

const deployed =
  (times = 1) =>
  async (s) => {
    const name = s.name()
    for (let count = 0; count < times; count++) await s.did('function', 'deploy', name, await script(s))
    return [name]
  }

async function visited(s) {
  const [name] = await deployed()(s)
  const { host, port } = new URL(await s.did('function', 'url', name))
  await (await fetch(`http://127.0.0.1:${port}/`, { headers: { 'x-forwarded-host': host } })).text()
  return [name]
}

export const CASES: Cases = {
  'function dev': { args: async (s) => [await script(s), '--port', '0'], says: /serving/, has: 'url', isEndless: true },
  'function deploy': { args: async (s) => [s.name(), await script(s)], says: /is at version 1/, has: 'code' },
  'function url': { args: deployed(), says: /\.fn\.localhost/, has: 'url' },
  'function ls': { says: /NAME|no functions/, has: 'functions' },
  'function history': { args: deployed(), says: /VERSION/, has: 'versions' },
  'function logs': { args: visited, says: /visited/, has: 'text' },
  'function rollback': { args: deployed(2), says: /version 3, a copy of version 1/, has: 'from' },
  'function rm': { args: deployed(), says: /removed/, has: 'versions' },
}
