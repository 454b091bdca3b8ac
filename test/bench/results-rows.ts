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
const PEER = /^(etcd|Kubo|IPFS Cluster|Syncthing|The peer)\b/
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
    method: 'The time is a median, and memory is the resident size.',
    remarks: NONE,
  },
  idle: {
    rows: [
      ['an idle day: bytes written; syncs; CPU time', ['written in a day', 'syncs in a day', 'CPU time in a day']],
    ],
    method: 'A lone full node without a signal is watched under strace for minutes, so rarer work may be missed.',
    remarks: NONE,
  },
  writes: {
    rows: ['a 49.98 Hz signal', 'noise'].map((signal) => [
      `written in a day with ${signal}: light site; full node`,
      ['light site', 'full node'].map((role) => `written in a day with ${signal}: ${role}`),
    ]),
    method: 'Linux’s `write_bytes` of some minutes is scaled to a day, which misses rare compactions.',
    remarks: NONE,
  },
  soak: {
    rows: [
      [
        'private memory under a mixed load: median; at the end; slope; slope for an hour of the run',
        ['private memory, median', 'private memory at the end', 'private memory, slope', 'private memory, slope for *'],
      ],
      [`the slopes of its parts: ${MEMORY_PARTS.join('; ')}`, MEMORY_PARTS.map((part) => `${part}, slope`)],
      [`the slopes of ${LIVE_PARTS.join('; ')}`, LIVE_PARTS.map((part) => `${part}, slope`)],
      ['disk: at the end; slope; bytes written', ['disk at the end', 'disk, slope', 'written']],
      ['requests answered: puts; reads; pins', ['answered, * puts *', 'answered, * reads', 'answered, * pins *']],
    ],
    method:
      'Three nodes run for an hour under ten times the normal load. Figures are those of the worst node in the second half. Slopes are for an hour of normal load, so they understate what grows with time alone. Private memory is `RssAnon`, and live memory remains after a full collection.',
    remarks: NONE,
  },
  upkeep: {
    rows: [
      ['an idle light node: CPU time; traffic', ['CPU of an idle light node', 'traffic of an idle light node']],
      ['the same in low power', ['CPU in low power', 'traffic in low power']],
    ],
    method: 'Traffic is the TCP payload exchanged with three full nodes.',
    remarks: NONE,
  },
  update: {
    rows: [['update three nodes; longest pause in writes', ['updating three nodes', 'longest pause in writes*']]],
    method: 'A client writes through each node during `kairos update apply`.',
    remarks: NONE,
  },
  devices: {
    rows: [['size of the Windows installer', ['the Windows installer*']]],
    method: 'The installer includes Node.',
    remarks: NONE,
  },
  cell: {
    rows: [
      ['write with one client', `cell, ${ONE}`, 'etcd over HTTP', `etcd, ${ONE}`],
      ['write with 64 clients', `cell, ${MANY}`, 'etcd over HTTP', `etcd, ${MANY}`],
      ['write with 64 clients', `cell, ${MANY}`, 'etcd over gRPC', `etcd over gRPC, ${MANY}`],
    ],
    method:
      'Three nodes commit values of 256 bytes to 100 000 scattered keys. The rates are medians of rounds in turn, after a warm-up.',
    remarks: PEER,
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
      'Both have their default settings. The counts of some minutes include IP and TCP headers, and are scaled to a day.',
    remarks: PEER,
  },
  kv: {
    rows: [
      beside('read keys linearizably with 64 clients', 'etcd', 'linearizable reads, 64 clients'),
      beside('deliver a watch event', 'etcd', 'delay of a watch event'),
    ],
    method:
      'One gRPC client calls the leader of three members, with values of 256 bytes. The figures are medians of rounds in turn.',
    remarks: PEER,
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
    method: 'Four clients overwrite random keys meanwhile. Memory is the peak of `RssAnon`.',
    remarks: NONE,
  },
  room: {
    rows: [
      [
        'disk with 129 MiB of keys; after deleting them; written for a put of 1 kB',
        ['disk with 129 MiB of keys', 'disk after deleting*', 'written for a put of 1 kB'],
      ],
    ],
    method:
      'The sizes are those of one node’s directory, before and after `DeleteRange`, `Compact` and `Defragment`. A put counts without later compactions.',
    remarks: NONE,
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
      'One node adds the file, and a second pins and reads it. Each step is a whole command, and each round starts cold. Kairos syncs every block, and so does the syncing Kubo.',
    remarks: /^(Kubo|iroh|The figures)/,
  },
  tree: {
    rows: listTreeRows(5000),
    method:
      'The method is that of `content`, with files of at most 4 MiB from `node_modules`. All CIDs and files are compared.',
  },
  bigtree: {
    rows: listTreeRows(50_000).filter((row) => row[2] === 'Kubo'),
    method: 'The method is that of `tree`.',
  },
  versions: {
    rows: listVersionRows(20_000),
    method:
      'The tree is that of `tree` with 1 GiB more, in a warm cache. restic runs `backup`, `diff`, `restore --overwrite if-changed --delete` and `ls -l`, and derives its key at each start.',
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
    method: 'Two owners have one node each, and the reader asks every 5 ms. The times are medians.',
    remarks: NONE,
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
    method: 'Sixteen clients add pins of 1 KiB. A copy of Kairos counts when it is on the disk.',
    remarks: PEER,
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
    method: 'Two full nodes of one cell sync until the second has every file. Small files lie seven levels down.',
    remarks: PEER,
  },
  bigfolder: {
    rows: [
      [
        '100 000 files: a small edit arrives; extra memory when idle',
        ['a small edit among 100000 files arrives', 'idle with 100000 files: more memory'],
      ],
    ],
    method: 'The time is the median of five edits, and memory is the growth of the receiver’s `RssAnon`.',
    remarks: NONE,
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
      'A sleeping member and a light node sync after the only voter has stopped. Memory is the peak of `RssAnon`.',
    remarks: NONE,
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
    method: 'Both programs pin from the same gateway of Kairos, and sync their blocks.',
    remarks: PEER,
  },
  wear: {
    rows: [
      ['bytes written ÷ bytes added, for 300 MB and 3 GB of small files', ['wear: first tree', 'wear: all trees']],
      ['space that `repo gc` gives back', ['wear: given back']],
    ],
    method: 'One node adds ten trees of random files of 1 to 64 KiB, and then drops the first.',
    remarks: NONE,
  },
  scrub: {
    rows: [
      ['bytes written, of those read', ['scrub: written, *']],
      ['memory with four times the store', ['scrub: memory *']],
      ['p99 of writes, against no scrub', ['scrub: p99 of writes, *']],
    ],
    method: 'One node scrubs 512 MiB in the page cache, so a disk’s seeks are not measured.',
    remarks: NONE,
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
    method:
      'A fetch is the faster of two, on a link with only a delay. Bare TCP is one HTTP download. A cell works when each voter answers a linearizable read.',
    remarks: PEER,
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
      'Each side has four validators that make no pause between blocks, in three fresh meshes. CometBFT’s gossip sleeps for 5 ms. The p99 of commands is the slowest of 48.',
    remarks: NONE,
  },
  catchup: {
    rows: [['join a mesh at epoch 1 000 000: light site; full node', ['a new light site*', 'a new full site*']]],
    method:
      'The time runs from `kairos invite` to the first epoch that counts the site. The founder has signed that height as if it had pruned the earlier epochs.',
    remarks: NONE,
  },
  scale: {
    rows: [
      ['a validator among 10 000 nodes: CPU; peak memory; traffic; connections', fed('validator')],
      ['the same for a site', fed('site')],
      ['an epoch among 10 000 nodes', ['fed: time for an epoch']],
      ['a query with a condition that 5 of 100 whole nodes meet', ['whole nodes: a condition that 5 of 100 meet*']],
    ],
    method:
      'A simulated crowd feeds two whole nodes with real signatures, but without attestations or named signals. CPU time and traffic are those of one epoch. [Scale](../../docs/operate/scale.md) has the details.',
    remarks: NONE,
  },
  clock: {
    rows: [
      [
        'mesh time of four nodes with UDP: spread, p99; stated bound, median',
        ['spread * with UDP, *', 'stated bound with UDP, median'],
      ],
    ],
    method: 'All processes read one clock, so their true errors are known and nothing drifts.',
    remarks: NONE,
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
      'The kernels run in WebAssembly on large f32 inputs. In f64 and on small inputs they can be slower than TypeScript.',
    remarks: /^NumPy/,
  },
  signals: {
    rows: [
      beside('ingest line protocol durably', 'InfluxDB', 'durable ingest by line protocol'),
      beside('the same for 300 series', 'InfluxDB', 'durable ingest of 300 series'),
      beside('store a reading of hourly weather', 'InfluxDB', 'stored bytes for a reading'),
      beside('store a reading of 300 series, once a minute', 'InfluxDB', 'stored bytes for a reading of 300 series'),
      ['pins after a simulated year of those', ['pins after a year of those']],
      [
        'ingest 3000 series: CPU time divided by that for 300; peak memory',
        ['CPU time of ingest: 3000 series*', 'peak memory with 3000 series'],
      ],
      ['chart a year at one reading a second', ['a chart of * at one reading a second']],
      ['written in a day by a light site that keeps one MQTT reading a second', ['written in a day by a light site*']],
    ],
    method: 'The figures of 300 series come from 31 days under a virtual clock.',
    remarks: PEER,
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
    method:
      'Four sites of two operators hear one recording of mains, whose time is stretched for events. The outage, the pulse, the false islands and the vector errors run in virtual time. The large mesh is four nodes under its rules. The [README](README.md) credits the recordings.',
    remarks: /synthes|model/,
  },
  watch: {
    rows: [['anomalies: NAB score; forecasts: MASE on M4', ['NAB, standard profile', 'M4 hourly, MASE']]],
    method:
      'The data are the Numenta Anomaly Benchmark, with its standard profile, and the hourly series of the M4 competition. A higher score and a lower MASE are better.',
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
      'The times are medians of `query status --all`. Nine nodes are whole, and the other 91 share one process. Serf’s agents answer one word from a shell.',
    remarks: NONE,
  },
  jobs: {
    rows: [
      [
        'a small job, median; durable steps of 64 agents',
        ['a small job from submission*', 'durable steps, 64 agents*'],
      ],
    ],
    method: 'The cell has three nodes, and a job is timed from its submission to its result.',
    remarks: NONE,
  },
  functions: {
    rows: [
      ['answer requests to a small Hono route', 'a small Hono route, requests*', 'workerd', 'the same under workerd'],
      ['p99 of writes while a function on the leader is flooded, against no flood', ['cell write p99, flooded*']],
    ],
    method: 'The rates are those of 32 clients, and the flood comes from 200.',
    remarks: NONE,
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
    method: 'Both use the same engine, and Kairos is asked through another node.',
    remarks: NONE,
  },
  search: {
    rows: [
      [
        'search 100 000 passages, p95; extra memory',
        ['search: p95 of a query * in 100* passages', 'search: more memory*'],
      ],
    ],
    method: 'A stand-in makes the vectors of 384 dimensions, and its time is included.',
    remarks: NONE,
  },
  page: {
    rows: [
      ['size of the page; of the light node for browsers', ['the page, compressed', 'the light node, compressed']],
      [
        'the viewer of a link: size; more memory for a file of 500 MB',
        ['the viewer of a link, compressed', 'more memory in the browser for a link*'],
      ],
    ],
    method: 'The sizes are those after gzip.',
    remarks: NONE,
  },
  phone: {
    rows: [
      ['from opening the code’s address to the list of files', ['from the code’s address to the list of files']],
      ['a large file: more memory while it goes up; down', ['upload: more memory', 'download: more memory']],
      ['the same file: time up; down', ['upload: time', 'download: time']],
    ],
    method:
      'Chromium gets a quarter of the CPU time and 10 Mbit/s, and joins a folder of 100 files through two routers. The file of 500 MB moves without these limits.',
    remarks: NONE,
  },
}
