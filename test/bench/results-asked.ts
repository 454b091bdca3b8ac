/** The figures are named as in results-rows.ts. */
type AskedRow = [task: string, asked: string, figures: string[], method: string]

/** The first table of RESULTS.md, with the figures of the source documents. */
export const ASKED: AskedRow[] = [
  [
    'a local call',
    '< 100 µs',
    ['round trip on the socket, median'],
    'A client with a token reads a name on the Unix socket (median).',
  ],
  ['a WebSocket message', '< 1 ms', ['round trip on a WebSocket, median'], 'The same round trip runs on a WebSocket.'],
  [
    'connections; a message to all; their memory',
    '10 000',
    ['subscribed WebSockets that got every message', 'a message reaches all of them, median', 'more memory for them'],
    'WebSockets subscribe to one topic, and must get all of five messages.',
  ],
  [
    'messages of a topic',
    '100 000 /s',
    ['topic messages between local clients'],
    'Messages of 16 bytes go in batches of 1000 to a subscriber on the same node.',
  ],
  [
    'messages as single calls',
    '100 000 /s',
    ['pipelined calls on the socket'],
    'The client does not wait for answers.',
  ],
  [
    'agents; until all have answered',
    '256',
    ['agents that answer on one node', '256 agents started and answering on one node'],
    'The agents start on one of three nodes.',
  ],
  [
    'start of an agent; with its first answer',
    '< 10 ms',
    ['start of an agent on a warm node, median', 'start of an agent and its first answer, median'],
    'Three nodes commit the start of a known script (medians).',
  ],
  [
    'a commit: p99; median',
    '< 100 ms',
    ['a commit, p99', 'a commit, median'],
    'One client writes 256 bytes to the leader of three.',
  ],
  [
    'sync between cells: one write',
    '< 1 s',
    ['a register reaches another cell, median'],
    'A watcher in another cell sees a register change (median).',
  ],
  [
    'sync between cells: after a partition',
    '< 1 s',
    ['1000 registers are equal after a partition heals'],
    'Two cells merge 1000 registers each.',
  ],
  [
    'recovery: worst; median',
    '< 5 s',
    ['leader killed *, worst of *', 'leader killed *, p50 of *'],
    'A write succeeds after each of five kills of the leader.',
  ],
  [
    'load of the page',
    '< 1 s',
    ['first useful paint on loopback, median'],
    'Chromium without a cache paints the state of the mesh (median).',
  ],
  [
    'an update of the field',
    '< 100 ms',
    ['the page shows a changed register, median'],
    'The open page paints a changed register (median).',
  ],
]
