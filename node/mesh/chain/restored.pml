/*
 * A node whose directory is put back from an older copy: as a validator (consensus/chain/participation) and as a Raft voter
 * (consensus/raft/lost-entries.ts). The other nodes appear only as what they have decided.
 *
 * Assumption: a better informed peer answers first. The defects 1 and 2 show the failures without it.
 */
#define VOTES_BEFORE_IT_HAS_CAUGHT_UP (defect == 1) /* assumed */
#define IS_ASKED_BEFORE_A_HEARTBEAT (defect == 2) /* assumed */
#define ABSTAINS_ONLY_BEYOND_ITS_LOG (defect == 3)
#define IGNORES_LOST_ENTRIES (defect == 4)

/* The validator */
byte chain;                      /* the last epoch that is final anywhere */
bool certified[HEIGHTS + 1];     /* the certificate of this epoch has the validator's signature */
byte voted;                      /* history: the last height at which it has voted */
byte epochs, wal;                /* on disk */
byte copiedEpochs, copiedWal;
bool released = true, catchingUp;
bool hasEvidence = true;         /* history: since the restore, a certificate shows a vote that the copy lacks */
bool wasRestored;

/* The voter */
byte last, copiedLast;           /* the last index of its log */
byte acknowledged;               /* history: committed with its acknowledgement */
byte had;                        /* in memory */
bool hasHeard = true;

#define IS_VOTING (released && epochs + 1 >= wal)
#define VIEW(unused) (IS_VOTING + 2 * (last < had) + 4 * wal)

inline invariants() { skip }

/* The validator never signs twice at one height, if any certificate shows that it has forgotten a vote. */
inline vote() { /* step */
  IS_VOTING && wal <= epochs && epochs < HEIGHTS ->
  assert(epochs + 1 > voted || !hasEvidence);
  wal = epochs + 1; voted = (wal > voted -> wal : voted)
}

/* The others decide an epoch. They may do so without this validator's vote, even if it has voted. */
inline decide(withVote) { /* step: withVote < 2 */
  chain < HEIGHTS && (!withVote || voted == chain + 1) ->
  chain++; certified[chain] = withVote; hasEvidence = hasEvidence || (withVote && chain > wal && !released)
}

inline fetch() { /* step */
  epochs < chain -> epochs++;
  if
  :: (certified[epochs] && epochs > wal) || (catchingUp && !ABSTAINS_ONLY_BEYOND_ITS_LOG) ->
    wal = epochs + 2; catchingUp = !released
  :: else
  fi
}

inline release() { /* step */
  !released && (epochs == chain || VOTES_BEFORE_IT_HAS_CAUGHT_UP) -> released = true; catchingUp = false
}

inline backUp() { /* step */
  !wasRestored -> copiedEpochs = epochs; copiedWal = wal; copiedLast = last
}

inline restore() { /* step */
  !wasRestored ->
  wasRestored = true; epochs = copiedEpochs; wal = copiedWal; released = false;
  hasEvidence = false;
  for (had : wal + 1 .. chain) { hasEvidence = hasEvidence || certified[had] }
  last = copiedLast; had = 0; hasHeard = false
}

inline replicate() { /* step */
  last < INDEXES -> last++; acknowledged = (last > acknowledged -> last : acknowledged)
}

/* The leader's heartbeat carries the index that it believes the voter to have. */
inline heartbeat() { /* step */
  true -> hasHeard = true; had = (acknowledged > last -> acknowledged : had)
}

/* The voter never elects a candidate whose log ends before a committed entry. */
inline requestVote(index, isGranted) { /* step: index < INDEXES, isGranted < 2 */
  (hasHeard || IS_ASKED_BEFORE_A_HEARTBEAT) && isGranted == (index >= last && (index >= had || IGNORES_LOST_ENTRIES)) ->
  assert(!isGranted || index >= acknowledged)
}
