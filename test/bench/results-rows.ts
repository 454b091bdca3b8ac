/** A row names figures as the benchmark prints them, where `*` stands for any text. It compares one figure, or lists several. */
export type Row = [task: string, ours: string, peer: string, theirs: string] | [task: string, ours: string[]]

interface Section {
  rows: Row[]
  method?: string
  /** Selects the remarks of the run that follow the method, such as a peer's version. All are kept by default. */
  remarks?: RegExp
}

/** Returns a row whose peer has the same figure under its own name. */
const beside = (task: string, peer: string, figure: string, ourPrefix = ''): Row => [
  task,
  ourPrefix + figure,
  peer,
  `${peer}*: ${figure}`,
]
const fed = (role: string): string[] =>
  ['CPU', 'peak RSS', 'traffic', 'connections'].map((what) => `fed: a ${role} among 10000 nodes, ${what}`)
const MEMORY_PARTS = ['young heap', 'old heap', 'compiled code', 'wasm', 'buffers', 'the rest']
const LIVE_PARTS = ['live objects', 'live code', 'live buffers']
const listTreeRows = (files: number): Row[] =>
  Object.entries({ add: ['syncing Kubo', 'Kubo'], pin: ['syncing Kubo', 'Kubo'], get: ['Kubo'] }).flatMap(
    ([step, peers]) =>
      peers.map((peer) =>
        beside(`${step} a tree of ${files / 1000} 000 files`, peer, `${step} ${files} files`, 'Kairos: '),
      ),
  )
const listVersionRows = (files: number): Row[] => {
  const tasks = ['add again', 'diff', 'get --update', 'ls -r']
  const of = (task: string): string => `${task}, ${files} files`
  return [
    ...tasks.map((task) =>
      beside(`${task}, one changed file among ${files / 1000} 000`, 'restic', of(task), 'Kairos: '),
    ),
    ['diff with the directory', [`Kairos: ${of('diff with the directory')}`]],
    [`peak memory of the command: ${tasks.join('; ')}`, tasks.map((task) => `Kairos: ${of(task)}, peak memory`)],
  ]
}
const NONE = /^$/
const ONE = 'one client: writes of 256 B'
const MANY = '64 clients: writes of 256 B'
const PINS = '100 of 1 KiB by 16 clients'
const FOUR = 'four validators: '

/** RESULTS.md shows these groups, in this order. Each figure stands once. Do not remove a row because it is unfavourable. */
export const SECTIONS: Record<string, Section> = {
  node: {
    rows: [
      ['start a node', ['process start to ready, median']],
      [
        'memory of an idle full node; a light node; one with a signal in the small profile',
        ['idle full node, RSS*', 'idle light node, RSS*', 'light node with one signal*'],
      ],
    ],
    method: 'The time is a median, from the start of the process until the node is ready. Memory is the resident size.',
    remarks: NONE,
  },
  idle: {
    rows: [
      ['an idle day: bytes written; syncs; CPU time', ['written in a day', 'syncs in a day', 'CPU time in a day']],
    ],
  },
  writes: {
    rows: ['a 49.98 Hz signal', 'noise'].map((signal) => [
      `written in a day with ${signal}: light site; full node`,
      ['light site', 'full node'].map((role) => `written in a day with ${signal}: ${role}`),
    ]),
  },
  soak: {
    rows: [
      [
        'private memory under a mixed load: median; at the end; slope; slope for an hour of the run',
        ['private memory, median', 'private memory at the end', 'private memory, slope', 'private memory, slope for *'],
      ],
      [`its parts: ${MEMORY_PARTS.join('; ')}`, MEMORY_PARTS.map((part) => `${part}, median`)],
      ['their slopes', MEMORY_PARTS.map((part) => `${part}, slope`)],
      [`after a full collection: ${LIVE_PARTS.join('; ')}`, LIVE_PARTS.map((part) => `${part}, median`)],
      ['the slopes of these', LIVE_PARTS.map((part) => `${part}, slope`)],
      ['disk: at the end; slope; bytes written', ['disk at the end', 'disk, slope', 'written']],
      ['requests answered: puts; reads; pins', ['answered, * puts *', 'answered, * reads', 'answered, * pins *']],
    ],
  },
  upkeep: {
    rows: [
      ['an idle light node: CPU time; traffic', ['CPU of an idle light node', 'traffic of an idle light node']],
      ['the same in low power', ['CPU in low power', 'traffic in low power']],
    ],
  },
  update: {
    rows: [['update three nodes; longest pause in writes', ['updating three nodes', 'longest pause in writes*']]],
  },
  devices: {
    rows: [['size of the Windows installer', ['the Windows installer*']]],
    method: 'This is the file that `npm run build:windows` makes. It holds Node and Kairos, compressed with zlib.',
    remarks: NONE,
  },
  cell: {
    rows: [
      ['write with one client', `cell, ${ONE}`, 'etcd over HTTP', `etcd, ${ONE}`],
      ['write with 64 clients', `cell, ${MANY}`, 'etcd over HTTP', `etcd, ${MANY}`],
      ['write with 64 clients', `cell, ${MANY}`, 'etcd over gRPC', `etcd over gRPC, ${MANY}`],
    ],
    method: 'Three nodes commit values of 256 bytes.',
  },
  quiet: {
    rows: [
      beside('an idle day in a cell of three: CPU time of a member', 'etcd', 'CPU time of a member in a day'),
      beside('an idle day in a cell of three: all packets', 'etcd', 'bytes of packets in a day'),
      [
        'write again after the leader of a quiet cell is frozen: median; worst',
        ['leader frozen *, p50 *', 'leader frozen *, worst *'],
      ],
    ],
    method:
      'Both have their default settings and one key, and run at the same time in separate network namespaces. Packets count with their IP and TCP headers.',
  },
  kv: {
    rows: [
      beside('read keys linearizably with 64 clients', 'etcd', 'linearizable reads, 64 clients'),
      beside('deliver a watch event', 'etcd', 'delay of a watch event'),
    ],
    method: 'The rate of writes is in [cell](#cell).',
  },
  disk: {
    rows: [
      [
        'two million keys: restart until the first read; a new follower catches up; its memory',
        ['restart until a read', 'a fresh follower catches up', 'memory of the follower'].map(
          (what) => `2000000 keys, *: ${what}`,
        ),
      ],
    ],
  },
  room: {
    rows: [
      [
        'disk with 129 MiB of keys; after deleting them; written for a put of 1 kB',
        ['disk with 129 MiB of keys', 'disk after deleting*', 'written for a put of 1 kB'],
      ],
    ],
  },
  content: {
    rows: Object.entries({
      add: ['Kubo', 'syncing Kubo'],
      pin: ['Kubo', 'syncing Kubo', 'iroh'],
      cat: ['Kubo'],
      get: ['Kubo'],
      three: ['Kubo'],
    }).flatMap(([step, peers]) =>
      peers.map((peer): Row => [
        step === 'three' ? 'add it with three copies' : `${step} a file of 256 MiB`,
        `Kairos: ${step} 256 MiB`,
        peer,
        `${peer}: ${step} 256 MiB`,
      ]),
    ),
    method:
      'One node adds the file, and a second on loopback pins and reads it. Each step is a command from its start, and `cat` writes into a pipe. The nodes rest while the peers take their turns, so each round starts cold. For three copies, Kubo adds and two others pin at once. Kairos has synced its blocks when they are counted, and so has the syncing Kubo.',
    remarks: /^(Kubo|iroh|The figures)/,
  },
  tree: {
    rows: listTreeRows(5000),
    method:
      'The files come from `node_modules`, have at most 4 MiB, and get a new last line in each round. One node adds them, and a second pins and gets them. Adding and getting include the start of the command. All CIDs and files are compared. Kairos syncs every block, and so does the syncing Kubo; by default Kubo syncs none.',
  },
  bigtree: {
    rows: listTreeRows(50_000),
    method: 'The method is that of `tree`. Some files are used again, with another last line.',
  },
  versions: {
    rows: listVersionRows(20_000),
    method:
      'The files are those of `tree`, with 1 GiB of random data in four more. Each round appends to one file, and runs the commands of both programs in turn, with a warm cache. restic runs `backup`, `diff`, `restore --overwrite if-changed --delete` and `ls -l`, and derives its key at each start. The memory of the node is not counted. The last CID and copy are compared with the tree.',
  },
  publishing: {
    rows: [
      [
        'a new version until another owner reads it: of a name; of a key',
        ['name', 'key'].map((what) => `a new version of a ${what} until another owner reads it`),
      ],
      [
        'reading what has not changed: a name; a key',
        ['name', 'key'].map((what) => `reading an unchanged ${what} of another owner`),
      ],
    ],
    method:
      'Two owners have one node each, on loopback. A change is made over HTTP while the chain rests, and the other owner asks every 5 ms until it gets the new version, which for a name includes its content. It then reads 50 times in a row.',
  },
  bigversions: {
    rows: listVersionRows(200_000),
    method: 'The method is that of `versions`.',
  },
  pins: {
    rows: [
      beside('commit 100 pins', 'IPFS Cluster', `${PINS}, committed`, 'pins: '),
      beside('hold three copies of 100 pins', 'IPFS Cluster', `${PINS}, three copies seen pinned`, 'pins: '),
      ['restart with a million pins', ['a million pins: restart after a clean stop*']],
    ],
    method: 'Sixteen clients add the 100 pins, which have 1 KiB each.',
  },
  folders: {
    rows: [
      beside('first sync of 10 000 files of 4 KiB', 'Syncthing', 'first sync of 10000 files of 4 KiB', 'Kairos: '),
      beside('first sync of 1 GiB', 'Syncthing', 'first sync of 1024 MiB', 'Kairos: '),
      beside('first sync of 512 MiB at 100 Mbit/s', 'Syncthing', 'first sync of 512 MiB at 100 Mbit/s', 'Kairos: '),
      [
        'traffic of a rename; of an inserted byte, in 200 MiB',
        ['traffic of a rename of 200 MiB', 'traffic of a byte inserted in 200 MiB'],
      ],
    ],
  },
  bigfolder: {
    rows: [
      [
        '100 000 files: a small edit arrives; extra memory when idle',
        ['a small edit among 100000 files arrives', 'idle with 100000 files: more memory'],
      ],
    ],
    method:
      'The nodes and small files are those of `folders`. The time is the median of five edits. Memory is the growth of the receiver’s `RssAnon`.',
  },
  laptops: {
    rows: [
      [
        'without the home cell, a small edit arrives: the first; a later one',
        ['the first edit after the desktop has stopped arrives', 'a later edit arrives'],
      ],
      ['a file of 1 GiB is handed over', ['a file of 1024 MiB is handed over']],
      [
        'memory while 128 MiB are handed over; 1 GiB',
        ['memory while 128 MiB are handed over', 'memory while 1024 MiB are handed over'],
      ],
    ],
    method:
      'A full node that sleeps and a limited light node sync on loopback after the only voter has stopped. A later edit is the median of seven. Memory is the peak of `RssAnon` on either laptop.',
  },
  gateway: {
    rows: [
      ['serve a file of 256 MiB', 'gateway: 256 MiB as a file', 'Kubo', 'gateway: 256 MiB as a file, Kubo'],
      [
        'pin 64 MiB from a gateway',
        '64 MiB pinned from a gateway',
        'syncing Kubo',
        '64 MiB pinned from a gateway, Kubo',
      ],
    ],
    method:
      'The gateways run on loopback. Both pin over HTTP from the same gateway of Kairos, by a command, and sync their blocks.',
  },
  wear: {
    rows: [
      ['bytes written ÷ bytes added, for 300 MB and 3 GB of small files', ['wear: first tree', 'wear: all trees']],
      ['space that `repo gc` gives back', ['wear: given back']],
    ],
  },
  scrub: {
    rows: [
      ['bytes written, of those read', ['scrub: written, *']],
      ['memory with four times the store', ['scrub: memory *']],
      ['p99 of writes, against no scrub', ['scrub: p99 of writes, *']],
    ],
  },
  backup: {
    rows: [['back up 512 MB of content; restore it', ['backup of 512 MB *: time', 'restore of 512 MB *: time']]],
    method: 'One client writes during the backup.',
    remarks: NONE,
  },
  internet: {
    rows: [
      ...['Kubo', 'bare TCP'].map((peer) =>
        beside('fetch 64 MiB at a round trip of 80 ms', peer, '64 MiB fetched at 80 ms'),
      ),
      ['during that fetch: a write, p99; elections', ['a write during * 80 ms, p99', 'elections during * 80 ms']],
      beside('write with 20 ms between three members, median', 'etcd', 'a write at the leader, 20 ms *, median'),
      [
        'voters behind routers: connect directly; work after a new address; work after losing the public node',
        ['two hidden voters directly*', 'working again after a new address*', 'the hidden voters working*'],
      ],
    ],
    remarks: /^(?!The slow peers)/,
  },
  mesh: {
    rows: [
      beside('make a block, median', 'CometBFT', 'a block every, p50', FOUR),
      beside('make a block, p99', 'CometBFT', 'a block every, p99', FOUR),
      beside('make a command final, median', 'CometBFT', 'a command until it is final, p50', FOUR),
      beside('make a command final, p99', 'CometBFT', 'a command until it is final, p99', FOUR),
      ['start a new local mesh of nine nodes', ['local mesh of nine, from nothing: ready']],
    ],
    method:
      "Each side has four validators, and makes no pause between blocks. CometBFT's gossip sleeps for 5 ms. CometBFT keeps its default delay of 10 ms before it flushes a connection.",
  },
  catchup: {
    rows: [['join a mesh at epoch 1 000 000: light site; full node', ['a new light site*', 'a new full site*']]],
  },
  scale: {
    rows: [
      ['a validator among 10 000 nodes: CPU; peak memory; traffic; connections', fed('validator')],
      ['the same for a site', fed('site')],
      ['an epoch among 10 000 nodes', ['fed: time for an epoch']],
      ['a query with a condition that 5 of 100 whole nodes meet', ['whole nodes: a condition that 5 of 100 meet*']],
    ],
    method:
      'The validator and the site are whole nodes, which a simulated crowd feeds over loopback with real signatures. The crowd sends no attestations and no named signals. CPU time and traffic are those of one epoch, and are too high if it takes over a second. Traffic is the TCP payload in both directions. [Scale](../../docs/operate/scale.md) has the details.',
    remarks: NONE,
  },
  clock: {
    rows: [
      [
        'mesh time of four nodes with UDP: spread, p99; stated bound, median',
        ['spread * with UDP, *', 'stated bound with UDP, median'],
      ],
    ],
  },
  coherence: {
    rows: [
      ['parse a recording of two columns', 'recording of 2 columns*', 'uDSV', 'uDSV: recording of 2 columns*'],
      [
        'beside NumPy: the phase-locking value; the matrix of 64 channels',
        ['phase-locking value, f32, 65*NumPy by*', 'phase-locking matrix, f32, 64*NumPy by*'],
      ],
    ],
    method:
      'The kernels run in WebAssembly on large f32 inputs. In f64 and on small inputs they gain less, and can be slower than TypeScript.',
    remarks: /^NumPy/,
  },
  signals: {
    rows: [
      beside('ingest line protocol durably', 'InfluxDB', 'durable ingest by line protocol'),
      beside('the same for 300 series', 'InfluxDB', 'durable ingest of 300 series'),
      beside('store a reading of hourly weather', 'InfluxDB', 'stored bytes for a reading'),
      beside('store a reading of 300 series, once a minute', 'InfluxDB', 'stored bytes for a reading of 300 series'),
      ['pins after a simulated year of those', ['pins after a year of those']],
      ['export one of those series, divided by the time for all', ['export of one series*']],
      [
        'ingest 3000 series: CPU time divided by that for 300; peak memory',
        ['CPU time of ingest: 3000 series*', 'peak memory with 3000 series'],
      ],
      ['eight panels with one silent site, divided by the time with none', ['eight panels with one silent site*']],
      ['chart a year at one reading a second', ['a chart of * at one reading a second']],
      [
        'export ten times the span: time; memory',
        ['export of ten times the span: time', 'export of ten times the span: memory'],
      ],
      ['written in a day by a light site that keeps one MQTT reading a second', ['written in a day by a light site*']],
    ],
    method:
      'The 3000 series have eight hours of one reading a minute. The time of the panels is the median of nine refreshes.',
    remarks: /InfluxDB|300 series/,
  },
  sync: {
    rows: [
      [
        'time with a signed lock: in normal operation; in a common fall of 0.2 Hz',
        ['time with a signed lock, in normal*', 'time with a signed lock, in a common*'],
      ],
      ['the same on noise with liars', ['time with a signed lock, on noise*']],
      [
        'an island of 0.15 Hz until an epoch names it: in a small mesh; in a large one',
        ['an island*small mesh', 'an island*large mesh'],
      ],
      ['the same for a split', ['a split of*']],
      ['islands named after jumps, lost samples, a step of time and 50 ppm', ['false islands']],
      ['an outage: time locked; error of the signed lowest frequency', ['outage: time*', 'outage: error*']],
      ['a pulse against its ECG: time locked', ['a pulse against its ECG*']],
      ['vector error: 2 Hz off; on a ramp of 1 Hz/s', ['vector error 2 Hz*', 'vector error on*']],
      ['from the arrival of a disturbed sample to the Emissary’s event', ['from a disturbed sample*']],
      ['error of the agreed frequency, p99', ['error of the agreed frequency, p99']],
      ['epochs a day on steady mains', ['epochs a day on steady mains']],
      [
        'traffic of a site on a quiet chain: among two cells; derived for 10,000 sites',
        ['traffic of a site in*', 'traffic of a site among*'],
      ],
      ['ten oscillators, three of which lie, until they are within 1°', ['ten oscillators*within 1° after']],
      ['beats of two nodes on loopback, apart, p99', ['beats of two nodes*']],
      [
        'from the sample that ends a lock to the event; from the slot',
        ['from the sample that ends*', 'from the slot that ends*'],
      ],
    ],
  },
  watch: {
    rows: [['anomalies: NAB score; forecasts: MASE on M4', ['NAB, standard profile', 'M4 hourly, MASE']]],
    method:
      'The data are series of the Numenta Anomaly Benchmark, scored with its standard profile, and the hourly series of the M4 competition. A higher score and a lower MASE are better.',
    remarks: NONE,
  },
  query: {
    rows: [
      beside('ask 9 nodes with a command', 'Serf', '9 nodes: the command'),
      beside('ask 100 nodes with a command', 'Serf', '100 nodes: the command'),
      ['ask over HTTP: one node; 9; 100', ['9 nodes: one member*', '9 nodes: all*', '100 nodes: all*']],
      [
        '100 nodes: `query status`; `query host`; their join in SQL',
        ['100 nodes: the command', '100 nodes: the topic host', '100 nodes: a join in SQL'],
      ],
    ],
    method:
      'The command is `query status --all`, and the times are medians. Nine whole nodes form three cells. The other 91 share one process, and answer with the status of a light node. Serf spreads its question by gossip, and each agent answers with one word from a shell. Its time ends with the last answer, or after 5 s.',
  },
  jobs: {
    rows: [
      [
        'a small job, median; durable steps of 64 agents',
        ['a small job from submission*', 'durable steps, 64 agents*'],
      ],
    ],
    method:
      'The cell has three nodes. A job is timed from its submission to its result, and each agent has two HTTP clients.',
    remarks: NONE,
  },
  functions: {
    rows: [
      ['answer requests to a small Hono route', 'a small Hono route, requests*', 'workerd', 'the same under workerd'],
      ['p99 of writes while a function on the leader is flooded, against no flood', ['cell write p99, flooded*']],
    ],
  },
  models: {
    rows: [
      [
        'generate text with SmolLM2-135M',
        'models: Smol* through another node',
        'llama-server',
        'models: Smol* directly',
      ],
    ],
    method:
      'Kairos is asked through another node, and llama-server is asked directly. Both use the same engine, so a small lead of either is noise.',
  },
  search: {
    rows: [
      [
        'search 100 000 passages, p95; extra memory',
        ['search: p95 of a query * in 100* passages', 'search: more memory*'],
      ],
    ],
  },
  page: {
    rows: [
      ['size of the page; of the light node for browsers', ['the page, compressed', 'the light node, compressed']],
      [
        'the viewer of a link: size; more memory for a file of 500 MB',
        ['the viewer of a link, compressed', 'more memory in the browser for a link*'],
      ],
    ],
    method: 'The sizes are those after gzip, with all rooms.',
    remarks: NONE,
  },
  phone: {
    rows: [
      ['from opening the code’s address to the list of files', ['from the code’s address to the list of files']],
      ['a large file: more memory while it goes up; down', ['upload: more memory', 'download: more memory']],
      ['the same file: time up; down', ['upload: time', 'download: time']],
    ],
  },
}
