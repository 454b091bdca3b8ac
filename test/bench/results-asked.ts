/** The figures are named as in results-rows.ts. */
type AskedRow = [task: string, asked: string, figures: string[], method: string]

/** The first table of RESULTS.md, with the figures of the source documents. */
export const ASKED: AskedRow[] = [
  [
    'a local call',
    '< 100 µs',
    ['round trip on the socket, median'],
    'A client with a capability token reads a name by JSON-RPC on the Unix socket. The time is the median of 20 000 round trips.',
  ],
  ['a WebSocket message', '< 1 ms', ['round trip on a WebSocket, median'], 'The same round trip runs on a WebSocket.'],
  [
    'connections; a message to all; their memory',
    '10 000',
    ['subscribed WebSockets that got every message', 'a message reaches all of them, median', 'more memory for them'],
    'WebSockets with one token subscribe to one topic, and count if they get all of five messages. Memory is the growth of the node’s resident size.',
  ],
  [
    'messages of a topic',
    '100 000 /s',
    ['topic messages between local clients'],
    'One HTTP client publishes a million messages of 16 bytes in batches of 1000, and a subscriber on the same node parses each.',
  ],
  [
    'messages as single calls',
    '100 000 /s',
    ['pipelined calls on the socket'],
    'The client sends 500 000 local calls without waiting for their answers.',
  ],
  [
    'agents; until all have answered',
    '256',
    ['agents that answer on one node', '256 agents started and answering on one node'],
    'A collective starts on one node of a cell of three, and each of its agents answers a question.',
  ],
  [
    'start of an agent; with its first answer',
    '< 10 ms',
    ['start of an agent on a warm node, median', 'start of an agent and its first answer, median'],
    'Three nodes commit the start of an agent whose script they know. Its first message creates its sandbox. The times are medians of 50 starts.',
  ],
  [
    'a commit: p99; median',
    '< 100 ms',
    ['a commit, p99', 'a commit, median'],
    'One client writes 256 bytes to the leader of three nodes, for 3 s.',
  ],
  [
    'sync between cells: one write',
    '< 1 s',
    ['a register reaches another cell, median'],
    'A register is set in one cell, and a watcher in another cell sees it. The time is the median of 30 writes.',
  ],
  [
    'sync between cells: after a partition',
    '< 1 s',
    ['1000 registers are equal after a partition heals'],
    'Each of two cells has written 1000 registers alone, and one node has just started again. The time runs from their connection to equal digests.',
  ],
  [
    'recovery: worst; median',
    '< 5 s',
    ['leader killed *, worst of *', 'leader killed *, p50 of *'],
    'The leader of three nodes is killed five times. The time runs until another node acknowledges a write.',
  ],
  [
    'load of the page',
    '< 1 s',
    ['first useful paint on loopback, median'],
    'Headless Chromium without a cache opens the page, until it has painted the state of the mesh. The time is the median of 15 visits.',
  ],
  [
    'an update of the field',
    '< 100 ms',
    ['the page shows a changed register, median'],
    'Registers hold what the documents call the field. A program sets one, and the open page paints the new value. The time is the median of 15 writes.',
  ],
]
