/*
 * A pin with one copy that moves between members: reconciler.ts, status.ts and consensus/cell-state/repair.ts.
 * Each member applies the cell's log late, and acts on the revision that it has. Sets of members are bit masks.
 */
#define DROPS_WITHOUT_ASKING (defect == 1)
#define ANSWERS_FOR_A_LEAVING_COPY (defect == 2)
#define IGNORES_A_NEW_REVISION (defect == 3)
#define KEEPS_THE_DRAINED_COPY (defect == 4) /* never ends */

#define SETS (1 << NODES)
#define REVISIONS (2 * MOVES + 4)

byte holders[REVISIONS] = 1;  /* the allocation of each revision; member 0 has the first */
byte revision, moves;
byte draining;
byte applied[NODES];
byte whole = 1;               /* the members that have a whole copy */
/* A member that wants to give up its copy asks the holders of the revision that it has. */
bool asking[NODES], denied[NODES];
byte askedAt[NODES], awaited[NODES];

#define HAS(set, n) (((set) >> n) & 1)
#define IS_ONE(set) ((set) > 0 && ((set) & ((set) - 1)) == 0)
#define IS_MINE(n) HAS(holders[applied[n]], n)
#define AGREED holders[revision]
#define SOUND (AGREED & ~draining)
#define VIEW(unused) (whole + SETS * AGREED)
#define ENDED (whole == AGREED && !(AGREED & draining))

/* The last whole copy is never deleted. */
inline invariants() { assert(whole > 0) }

inline agree(set) { revision++; holders[revision] = set }

/* Any leader may act on any stale observation, so this allows every allocation. It covers rebalancing too. */
inline move(set) { /* step: set < 8 */
  moves < MOVES && IS_ONE(set & ~draining) && !(set & draining & ~AGREED) -> moves++; agree(set)
}

inline drain(n) { /* step: n < NODES */
  !draining -> draining = 1 << n
}

/* The leader adds a copy beside the drained one, and drops the drained one when the other is whole. */
inline repair(leader, set) { /* fair step: leader < 1, set < 8 */
  (AGREED & draining) &&
  (SOUND -> set == SOUND && (whole & SOUND) && !KEEPS_THE_DRAINED_COPY : (set & AGREED) && IS_ONE(set & ~draining)) ->
  agree(set)
}

inline apply(n) { /* fair step: n < NODES */
  applied[n] < revision -> applied[n]++
}

inline fetch(n) { /* fair step: n < NODES */
  IS_MINE(n) && !HAS(whole, n) -> whole = whole | (1 << n)
}

inline ask(n) { /* fair step: n < NODES */
  !asking[n] && !IS_MINE(n) && HAS(whole, n) ->
  asking[n] = true; denied[n] = true; askedAt[n] = applied[n]; awaited[n] = holders[applied[n]]
}

/* Member m answers member n. It vouches only for a copy that is allocated to it, as far as it knows. */
inline answer(m, n) { /* fair step: m < NODES, n < NODES */
  HAS(awaited[n], m) ->
  awaited[n] = awaited[n] & ~(1 << m);
  denied[n] = denied[n] && !(HAS(whole, m) && (IS_MINE(m) || ANSWERS_FOR_A_LEAVING_COPY))
}

inline decide(n) { /* fair step: n < NODES */
  asking[n] && !awaited[n] ->
  if
  :: (!denied[n] || DROPS_WITHOUT_ASKING) && !IS_MINE(n) && (askedAt[n] == applied[n] || IGNORES_A_NEW_REVISION) ->
    whole = whole & ~(1 << n)
  :: else
  fi;
  asking[n] = false; denied[n] = false; askedAt[n] = 0
}
