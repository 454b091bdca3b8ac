/*
 * The lease to stop: stop.ts, leases.ts and turn.ts. One step of a caller is one read or write of the cell's labels.
 * Caller 0 is the service that removes finished leases. Callers 1 and 3 ask for node 0, and caller 2 for node 1.
 */
#define IGNORES_TURNS (defect == 1)
#define WITHDRAWS_A_RENEWAL (defect == 2)
#define RELIES_ON_ANY_LEASE (defect == 3)
#define OVERLOOKS_A_RESTART (defect == 4)
#define WRITES_AN_OLD_UPTIME (defect == 5)
#define KEEPS_EXPIRED_LEASES (defect == 6) /* never ends */

mtype = { surveying, entering, looking, writing, rereading, erasing, leaving, checking, yes, no, dead };
mtype = { sweep, take, renew, withdraw };  /* why a caller wants a turn */
mtype = { blocked, refused, done };        /* how its turn went */

byte lease[2];          /* the text of each node's label, or 0 */
bool expired[2];        /* the lease has run out, or its node has restarted since */
bool predates[2];       /* the label names an earlier start of its node */
byte turns;             /* a bit for each caller whose turn label is written and has not expired */
mtype at[CALLERS] = surveying;
mtype purpose[CALLERS], outcome[CALLERS];
byte target[CALLERS], text[CALLERS], tries[CALLERS];
bool extended[CALLERS]; /* the node had a lease already, so the caller must not withdraw it */
bool outdated[CALLERS]; /* the node has restarted since the caller's last survey */
bool relies[CALLERS];   /* the caller's yes is valid */
byte faults;
hidden byte i;

#define NODE(c) (c == 2 -> 1 : 0)
#define OTHER(c) lease[1 - NODE(c)]
#define IS_GONE(c) (c >= CALLERS || at[c % CALLERS] == dead)
#define IS_OUTSIDE(c) (!(turns & (1 << c)) || IS_GONE(c))
#define IS_OVER(c) (IS_GONE(c) || at[c % CALLERS] == yes || at[c % CALLERS] == no)
#define VIEW(c) ((lease[0] > 0) + 2 * (lease[1] > 0) + 4 * (at[c] == yes) + 8 * (at[c] == no))
#define ENDED (lease[0] == 0 && lease[1] == 0 && IS_OVER(1) && IS_OVER(2) && IS_OVER(3))

inline invariants() {
  assert(lease[0] == 0 || lease[1] == 0);
  for (i : 1 .. CALLERS - 1) { assert(!relies[i] || (lease[NODE(i)] > 0 && !expired[NODE(i)])) }
  skip
}

inline wantTurn(c, why) { purpose[c] = why; at[c] = entering; tries[c] = 0 }
inline finish(c, answer) { at[c] = answer; purpose[c] = 0; target[c] = 0; text[c] = 0; tries[c] = 0; extended[c] = false; outdated[c] = false }
inline remove(n) { lease[n] = 0; expired[n] = false; predates[n] = false }

inline survey(c) { /* fair step: c < CALLERS */
  at[c] == surveying && (c > 0 || expired[0] || expired[1]) ->
  if
  :: expired[0] || expired[1] -> target[c] = expired[1]; text[c] = lease[target[c]]; wantTurn(c, sweep)
  :: else -> if :: OTHER(c) -> finish(c, no) :: else -> wantTurn(c, take) fi
  fi
}

inline enter(c) { /* fair step: c < CALLERS */
  at[c] == entering -> turns = turns | (1 << c); tries[c]++; at[c] = looking
}

inline look(c) { /* fair step: c < CALLERS */
  at[c] == looking -> at[c] = leaving; outcome[c] = done;
  if
  :: turns != (1 << c) && !IGNORES_TURNS -> outcome[c] = blocked
  :: else ->
    if
    :: purpose[c] == take || purpose[c] == renew ->
      if
      :: OTHER(c) -> outcome[c] = refused
      :: else ->
        extended[c] = (lease[NODE(c)] > 0); at[c] = writing;
        outdated[c] = outdated[c] && (!extended[c] || predates[NODE(c)] || WRITES_AN_OLD_UPTIME)
      fi
    :: else ->
      if
      :: lease[target[c]] == text[c] -> at[c] = erasing
      :: else -> outcome[c] = (lease[target[c]] > 0 && target[c] != NODE(c) -> refused : done)
      fi
    fi
  fi
}

inline write(c) { /* fair step: c < CALLERS */
  at[c] == writing ->
  target[c] = NODE(c); text[c] = 2 * c + (purpose[c] == renew);
  lease[NODE(c)] = text[c]; expired[NODE(c)] = outdated[c]; predates[NODE(c)] = outdated[c];
  relies[c] = (purpose[c] == renew && !outdated[c]); at[c] = rereading
}

/* This read finds another lease only if a caller has outlasted its turn, which is not modelled. */
inline reread(c) { /* fair step: c < CALLERS */
  at[c] == rereading -> at[c] = leaving
}

inline erase(c) { /* fair step: c < CALLERS */
  at[c] == erasing -> at[c] = leaving;
  if :: KEEPS_EXPIRED_LEASES && purpose[c] == sweep :: else -> remove(target[c]) fi
}

inline leave(c) { /* fair step: c < CALLERS */
  at[c] == leaving -> turns = turns & ~(1 << c);
  if
  :: outcome[c] == blocked && tries[c] < TRIES -> at[c] = entering
  :: else ->
    if
    :: c == 0 -> finish(c, surveying)
    :: c > 0 && purpose[c] == sweep && outcome[c] != refused -> wantTurn(c, take)
    :: purpose[c] == take && outcome[c] == done -> at[c] = checking; tries[c] = 0
    :: purpose[c] == renew && outcome[c] == done -> finish(c, yes)
    :: purpose[c] == renew && outcome[c] != done && !extended[c] -> wantTurn(c, withdraw)
    :: else -> finish(c, no)
    fi
  fi;
  outcome[c] = 0
}

/* The second survey. A member may have failed since the first one. */
inline check(c, isHealthy) { /* fair step: c < CALLERS, isHealthy < 2 */
  at[c] == checking ->
  if
  :: isHealthy && lease[NODE(c)] > 0 ->
    if
    :: (lease[NODE(c)] == text[c] || RELIES_ON_ANY_LEASE) && (!expired[NODE(c)] || (outdated[c] && OVERLOOKS_A_RESTART)) ->
      relies[c] = true; finish(c, yes)
    :: else -> outdated[c] = false; wantTurn(c, renew)
    fi
  :: else -> if :: extended[c] && !WITHDRAWS_A_RENEWAL -> finish(c, no) :: else -> wantTurn(c, withdraw) fi
  fi
}

/* Ten minutes pass. Assumption: a caller that is alive ends its turn before its turn label expires. */
inline expire() { /* fair step */
  (lease[0] > 0 && !expired[0] || lease[1] > 0 && !expired[1]) &&
  IS_OUTSIDE(0) && IS_OUTSIDE(1) && IS_OUTSIDE(2) && IS_OUTSIDE(3) ->
  for (i : 1 .. CALLERS - 1) { relies[i] = false }
  expired[0] = (lease[0] > 0); expired[1] = (lease[1] > 0)
}

/* The turn label of a caller that has died expires. */
inline lapse(c) { /* fair step: c < CALLERS */
  at[c] == dead && (turns & (1 << c)) -> turns = turns & ~(1 << c)
}

/* `kairos stable release` takes back the answers that were given so far. */
inline release(n) { /* step: n < 2 */
  faults < FAULTS && lease[n] > 0 ->
  for (i : 1 .. CALLERS - 1) { relies[i] = relies[i] && NODE(i) != n }
  faults++; remove(n)
}

/* A restart ends the lease, and uses up the answers that were given so far. */
inline restart(n) { /* step: n < 2 */
  faults < FAULTS ->
  for (i : 1 .. CALLERS - 1) {
    relies[i] = relies[i] && NODE(i) != n;
    outdated[i] = outdated[i] || (NODE(i) == n && at[i] != surveying && !IS_OVER(i))
  }
  faults++; expired[n] = (lease[n] > 0); predates[n] = expired[n]
}

inline die(c) { /* step: c < CALLERS */
  faults < FAULTS && c > 0 && !IS_OVER(c) -> faults++; outcome[c] = 0; finish(c, dead)
}
