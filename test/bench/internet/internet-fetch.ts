import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { eventually } from '../../helpers/processes.ts'
import { found, hasQuorum, join, untilVoters, withInternet, type Host } from '../../internet/harness/index.ts'
import { heldAgainst, inTurns, quantile, type Figure, type Peer, type Report } from '../figure.ts'
import { labelWrite, leading, startWriter } from './internet-clients.ts'
import { HostedKubo } from './internet-kubo.ts'
import { kuboVersion } from '../content/kubo.ts'

const FILE_BYTES = 64 * 1_048_576
const ROUND_TRIPS_MS = [80, 200]
const ROUNDS = 2
const WRITE_EVERY_MS = 100
const BARE_PORT = 7000

interface Pair {
  /** It leads, so its messages go the same way as the blocks. */
  holder: Host
  fetcher: Host
  kubos: HostedKubo[] | undefined
}

/** A cell of two, in which every write has to cross the link that the blocks fill. */
export function farFetch(peers: ReadonlySet<Peer>): Promise<Report> {
  return withInternet(async (internet) => {
    const hosts = [await internet.publicHost('a'), await internet.publicHost('b')] as [Host, Host]
    await found(hosts[0])
    await join(hosts[1], hosts[0])
    await untilVoters(hosts[0], 2)
    const holder = await leading(hosts)
    const fetcher = hosts.find((host) => host !== holder)!
    const version = peers.has('kubo') ? kuboVersion() : undefined
    const kubos =
      version === undefined ? undefined : await Promise.all([holder, fetcher].map((host) => HostedKubo.start(host)))
    const server = `http.createServer((_, answer) => answer.end(Buffer.alloc(${FILE_BYTES}))).listen(${BARE_PORT}, console.log)`
    await once(holder.spawn([process.execPath, '-e', server]).stdout, 'data')
    const figures: Figure[] = []
    for (const roundTripMs of ROUND_TRIPS_MS) figures.push(...(await measure({ holder, fetcher, kubos }, roundTripMs)))
    figures.push(...(await withLoss({ holder, fetcher, kubos })))
    const remarks = [
      `A fetch is the faster of ${ROUNDS}, each of new content, on a link with a delay and no other limit. The holder leads a cell of two and is written to every ${WRITE_EVERY_MS} ms meanwhile. Bare TCP is one HTTP download on a new connection.`,
      'Each fetch opens a new lane, which costs about six round trips and keeps the writes from waiting behind blocks.',
      ...(version === undefined ? [] : [`Kubo ${version} pins the same kind of file over TCP on the same link.`]),
      ...(peers.has('kubo') && version === undefined ? ['Kubo was asked for, but it is not on the PATH.'] : []),
    ]
    return { figures, remarks }
  })
}

async function measure(pair: Pair, roundTripMs: number): Promise<Figure[]> {
  const { holder, fetcher, kubos } = pair
  await fetcher.cable.delay(roundTripMs / 2)
  // Plugging the delay in loses packets for a moment, which may cause an election.
  await eventually('the cell works on the new link', () => hasQuorum(fetcher))
  if ((await leading([holder, fetcher])) !== holder) await fetcher.did(['cell', 'transfer'])
  const writes: number[] = []
  const termBefore = (await holder.api('cell')).term
  const times = await inTurns(ROUNDS, {
    bare: () => seconds(() => fetcher.sh(`curl -sf --noproxy '*' -o /dev/null http://${holder.address}:${BARE_PORT}`)),
    ours: () => fetchWhileWriting(pair, writes),
    ...(kubos && { kubo: () => fetchWithKubo(holder, kubos) }),
  })
  const name = `64 MiB fetched at ${roundTripMs} ms`
  const figure = (side: string, prefix = ''): Figure => ({
    name: prefix + name,
    value: Math.min(...times[side]!),
    unit: 's',
  })
  const [ours, bare, kubo] = [figure('ours'), figure('bare', 'bare TCP: '), kubos && figure('kubo', 'Kubo: ')]
  const during = `during the fetch at ${roundTripMs} ms`
  return [
    heldAgainst(ours, bare, '≤', 1.5),
    bare,
    ...(kubo === undefined ? [] : [heldAgainst({ ...ours, name: `${name}, beside Kubo` }, kubo, '≤'), kubo]),
    { name: `a write ${during}, p99`, value: quantile(writes, 0.99) / roundTripMs, unit: 'round trips', target: '≤ 3' },
    { name: `elections ${during}`, value: (await holder.api('cell')).term - termBefore, unit: 'terms', target: '≤ 0' },
  ]
}

/** Blocks and consensus share one TCP connection, so a lost block delays a write too. */
async function withLoss(pair: Pair): Promise<Figure[]> {
  const { holder, fetcher } = pair
  const [roundTripMs, writes] = [ROUND_TRIPS_MS[0]!, [] as number[]]
  await fetcher.cable.delay(roundTripMs / 2)
  await eventually('the cell works on the new link', () => hasQuorum(fetcher))
  if ((await leading([holder, fetcher])) !== holder) await fetcher.did(['cell', 'transfer'])
  for (const host of [holder, fetcher]) await host.cable.lose(1)
  const termBefore = (await holder.api('cell')).term
  const took = await fetchWhileWriting(pair, writes)
  const link = `at ${roundTripMs} ms and 1 % loss`
  return [
    { name: `${link}: 64 MiB fetched`, value: took, unit: 's' },
    { name: `${link}: a write meanwhile, p99`, value: quantile(writes, 0.99) / roundTripMs, unit: 'round trips' },
    { name: `${link}: elections`, value: (await holder.api('cell')).term - termBefore, unit: 'terms', target: '≤ 0' },
  ]
}

async function fetchWhileWriting({ holder, fetcher }: Pair, writes: number[]): Promise<number> {
  const [file, copy] = [await newFile(holder), `${fetcher.path}.copy`]
  const cid = await holder.did(['add', '--no-pin', '-Q', file])
  const finish = await startWriter(holder, { ...(await labelWrite(holder)), everyMs: WRITE_EVERY_MS })
  const took = await seconds(() => fetcher.curl(`cat?path=${cid}`, ['-o', copy]))
  writes.push(...(await finish()))
  if (!(await readFile(file)).equals(await readFile(copy))) throw new Error('the file did not arrive whole')
  return took
}

async function fetchWithKubo(holder: Host, [from, to]: HostedKubo[]): Promise<number> {
  const cid = await from!.add(await newFile(holder))
  await to!.connect(from!)
  return seconds(() => to!.pin(cid))
}

async function newFile(host: Host): Promise<string> {
  await writeFile(`${host.path}.file`, randomBytes(FILE_BYTES))
  return `${host.path}.file`
}

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now()
  await work()
  return (performance.now() - began) / 1000
}
