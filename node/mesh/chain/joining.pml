/*
 * Full nodes join a cell whose founder leads it (newcomers.ts). A summary needs a majority of the members that the chain
 * lists, and a member can sign one only when it has caught up. A new member may never do so. Each set is a mask of bits.
 */
#define LISTS_EVERY_VOTER (defect == 1)
#define SIGNS_WITHOUT_A_SECOND_LOOK (defect == 2)
#define HOLDS_NOBODY_BACK (defect == 3) /* never ends */
#define ADMITS_NOBODY (defect == 4) /* never ends */

byte voters, removed, heldBack;  /* in the cell's state */
byte current;                    /* they have caught up */
byte listed;                     /* on the chain, beside the founder */
bool hasLooked;                  /* the leader is between its look at the members and its entry in the log */

#define HAS(set, n) ((set) >> (n) & 1)
#define VIEW(unused) (listed + 16 * heldBack)
/* A member that lags keeps no other from being listed. */
#define ENDED (listed == (voters & current))

/* No summary ever needs a member that has not caught up. */
inline invariants() { assert((listed & ~current) == 0) }

inline join(n) { /* step: n < NODES */
  !HAS(voters | removed, n) -> voters = voters | 1 << n
}

inline catchUp(n) { /* step: n < NODES */
  HAS(voters & ~current, n) -> current = current | 1 << n
}

inline remove(n) { /* step: n < NODES */
  HAS(voters, n) -> voters = voters & ~(1 << n); heldBack = heldBack & voters; removed = removed | 1 << n
}

inline look() { /* fair step */
  !hasLooked -> hasLooked = true;
  heldBack = (LISTS_EVERY_VOTER || HOLDS_NOBODY_BACK -> 0 : heldBack | (voters & ~listed & ~current))
}

inline admit() { /* fair step */
  !ADMITS_NOBODY -> heldBack = heldBack & ~current
}

inline attest() { /* fair step */
  hasLooked -> hasLooked = false;
  if
  :: (voters & ~heldBack & ~current) == 0 || LISTS_EVERY_VOTER || SIGNS_WITHOUT_A_SECOND_LOOK ->
    listed = voters & ~heldBack
  :: else
  fi
}
