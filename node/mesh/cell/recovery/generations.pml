/*
 * The generations of a cell: start-generation.ts, directory-swap.ts, succession.ts and
 * consensus/cell-state/generation.ts. Generations are counted in the order in which they were started, and 0 is the first.
 */
#define KEEPS_ITS_RAFT_ID (defect == 1)
#define DROPS_UNCOMMITTED_ENTRIES (defect == 2)
#define MOVES_ASIDE_BEFORE_THE_COMMIT (defect == 3)
#define COMPARES_ONLY_NUMBERS (defect == 4)
#define IGNORES_THE_NOTE (defect == 5)

#define NONE 255

/* The generation in each of a node's directories */
byte cell[NODES];
byte draft[NODES] = NONE;
byte ready[NODES] = NONE;
byte superseded[NODES];  /* the number of a later generation, noted in `cell` */
bool running[NODES] = true;
byte entries[NODES];     /* entries in `cell`, which may be uncommitted */
byte had[NODES];         /* history: the entries that the node ever had */
byte number[GENERATIONS], founder[GENERATIONS], kept[GENERATIONS];
byte started = 1;
hidden byte i, j;

/* The Raft id under which generation g knows node n, or 0. */
#define ID(g, n) (g == 0 -> n + 1 : (founder[g] != n -> 0 : (KEEPS_ITS_RAFT_ID -> n + 1 : NODES + g)))
#define IS_RIVAL(g, other) (COMPARES_ONLY_NUMBERS -> number[g] != number[other] : g != other)
#define VIEW(n) (running[n] + 2 * (ready[n] != NONE) + (cell[n] == NONE -> 4 : 8 * (number[cell[n]] + 64 * entries[n])))

inline invariants() {
  for (i : 0 .. NODES - 1) {
    /* A crash leaves one whole generation, and it has all that the node had. */
    assert(ready[i] != NONE -> kept[ready[i]] == had[i] : cell[i] != NONE && entries[i] == had[i]);
    /* Two running generations notice each other, so that a person can choose. */
    for (j : 0 .. NODES - 1) {
      assert(!running[i] || !running[j] || cell[i] == cell[j] || IS_RIVAL(cell[i], cell[j]))
    }
  }
  skip
}

inline append(n) { /* step: n < NODES */
  running[n] && had[n] < ENTRIES -> entries[n]++; had[n]++
}

/* `kairos cell recover` on a stopped node. The new generation outranks the one that stopped this node. */
inline writeDraft(n) { /* step: n < NODES */
  !running[n] && ready[n] == NONE && draft[n] == NONE && started < GENERATIONS ->
  number[started] = 1 + (superseded[n] > number[cell[n]] && !IGNORES_THE_NOTE -> superseded[n] : number[cell[n]]);
  assert(number[started] > superseded[n]);
  founder[started] = n; kept[started] = (DROPS_UNCOMMITTED_ENTRIES -> 0 : entries[n]);
  draft[n] = started; started++
}

/* The three renames of the swap. A later command or start does those that a crash has left. */
inline commit(n) { /* step: n < NODES */
  draft[n] != NONE -> ready[n] = draft[n]; draft[n] = NONE
}

inline setAside(n) { /* step: n < NODES */
  cell[n] != NONE && (ready[n] != NONE || (draft[n] != NONE && MOVES_ASIDE_BEFORE_THE_COMMIT)) ->
  cell[n] = NONE; superseded[n] = 0; entries[n] = 0
}

inline install(n) { /* step: n < NODES */
  cell[n] == NONE && ready[n] != NONE -> cell[n] = ready[n]; entries[n] = kept[cell[n]]; ready[n] = NONE
}

inline crash(n) { /* step: n < NODES */
  true -> running[n] = false; draft[n] = NONE
}

inline start(n) { /* step: n < NODES */
  !running[n] && draft[n] == NONE && ready[n] == NONE && !superseded[n] -> running[n] = true
}

/* Node n hears the status of node m. That stops nobody. */
inline hear(n, m, isRival) { /* step: n < NODES, m < NODES, isRival < 2 */
  running[n] && running[m] && isRival == IS_RIVAL(cell[m], cell[n]) -> skip
}

/* The chain names the generation of node m, and node n stops if its own number is lower. */
inline obey(n, m) { /* step: n < NODES, m < NODES */
  running[n] && running[m] ->
  if :: number[cell[m]] > number[cell[n]] -> superseded[n] = number[cell[m]]; running[n] = false :: else fi
}

/* Node n takes a Raft message only if it is addressed to its own id. Generations exchange no messages. */
inline receive(n, m, isTaken) { /* step: n < NODES, m < NODES, isTaken < 2 */
  running[n] && running[m] && isTaken == (ID(cell[m], n) == ID(cell[n], n)) -> assert(!isTaken || cell[n] == cell[m])
}
