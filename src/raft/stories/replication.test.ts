/** Scripted tests of log replication and commit: see `testing/script.ts`. */
import { test } from 'vitest';
import { play } from '../testing/script.ts';

const STORIES = {
  'a follower is probed one message at a time until the logs match': `
    peers a b c
    log a 1 1 2 2 2
    log b 1 1 2 2 2
    log c 1 1
    elect a
    expect a>c replicate
    expect c log 1 1 2 2 2 3
  `,
  'probing takes one step for each conflicting term, not for each entry': `
    peers a b c
    log a 1 1 1 1 1 1 1 1 1 1 4 4 4
    log b 1 1 1 1 1 1 1 1 1 1 4 4 4
    log c 1 1 1 1 1 1 1 1 1 1 2 2 2 2 2 2 3 3 3 3 3 3
    campaign a
    exchange a>b preVote
    exchange a>b vote
    expect a leader
    exchange a>c append
    expect a>c probe
    exchange a>c append
    expect a>c replicate
    settle
    expect c log 1 1 1 1 1 1 1 1 1 1 4 4 4 5
  `,
  'a heartbeat response resends a lost probe': `
    peers a b c
    elect a
    lost a>c
    expect a>c probe
    propose a x
    drop a>c append
    propose a y
    expect a>c sends append 0
    settle
    expect c holds
    pass 200
    expect a>c replicate
    expect c holds x y
  `,
  'a heartbeat response resends the last append, even without new entries': `
    peers a b c
    elect a
    cut a>c
    propose a x
    settle
    expect a holds x
    expect c holds
    heal
    pass 200
    expect c holds x
  `,
  'the window limits the messages in flight, and advances with their responses': `
    peers a b c
    tight inflightMessagesMax 3
    elect a
    propose a v
    propose a w
    propose a x
    propose a y
    propose a z
    expect a>b sends append 3
    exchange a>b
    settle
    expect b holds v w x y z
  `,
  'a full window opens again though all its messages were lost': `
    peers a b c
    tight inflightMessagesMax 2
    elect a
    propose a w
    propose a x
    propose a y
    drop a>b append
    expect a>b sends append 0
    pass 500
    expect b holds w x y
  `,
  'reordered messages do no harm': `
    peers a b c
    elect a
    propose a x
    propose a y
    reverse a>c append
    repeat c>a
    reverse c>a
    settle
    expect c holds x y
  `,
  'the commit index is the median of match indices of different lengths': `
    peers a b c
    elect a
    propose a 3 4 5 6 7 8 9
    settle
    cut a c
    propose a 10
    settle
    cut a b
    propose a 11
    expect a commit 10
    catches sorts-numbers-as-text: on too few disks
  `,
  'a duplicate of an old message truncates nothing': `
    peers a b c
    elect a
    propose a x
    repeat a>b append
    propose a y
    repeat a>b append
    settle
    expect b log 1 2 2 2
    expect b holds x y
    catches match-regresses: lowered the match index
    catches cuts-on-every-append: cut-on-conflict
  `,
  'a follower truncates the uncommitted entries of a former leader': `
    peers a b c
    elect a
    propose a x
    propose a y
    drop a>b append
    drop a>c append
    crash a
    elect b
    propose b z
    settle
    start a
    pass 500
    expect a log 1 2 3 3
    expect a holds z
    expect c holds z
  `,
  'a follower commits no further than its log is known to match': `
    peers a b c
    log a 1 2
    log b 1 2
    log c 1 1 1 1
    campaign a
    exchange a>b preVote
    exchange a>b vote
    exchange a>b append
    propose a x
    exchange a>b append
    expect a commit 4
    drop a>c append
    pass 50
    expect c commit 0
    pass 200
    expect c commit 4
    expect c log 1 2 3 3
    catches heartbeat-commits-unverified: compared-first
  `,
  'a leader does not count itself before its own disk has the entry': `
    peers a b c
    elect a
    slow a
    propose a x
    exchange a>b append
    expect a commit 2
    exchange a>c append
    expect a commit 3
    expect a holds
    write a
    expect a holds x
  `,
  'a follower does not acknowledge before its disk has the entry': `
    peers a b c
    elect a
    slow b
    propose a x
    deliver a>b append
    expect b>a sends appendAccepted 0
    write b
    expect b>a sends appendAccepted 1
  `,
  'a completed write does not count for the entry that has replaced it': `
    peers a b c d e
    elect a
    slow b
    propose a x
    deliver a>b append
    drop a>* append
    expect b log 1 2 2
    crash a
    timeout c
    drop c>b preVote
    exchange c>* preVote
    drop c>b vote
    exchange c>* vote
    expect c leader
    timeout c
    deliver c>b heartbeat
    repeat c>b append
    expect b log 1 2 3
    # The old entry and the new term are durable, but the new entry is not.
    write b 2
    deliver c>b append
    expect b>c sends appendAccepted 0
    write b
    expect b>c sends appendAccepted 2
    catches stale-write-answer: durable-before-visible
  `,
  'an acknowledgement of an earlier term is not sent any more': `
    peers a b c
    elect a
    slow b
    propose a x
    deliver a>b append
    deliver a>c append
    crash a
    timeout c
    exchange c>b preVote
    deliver c>b vote
    write b
    expect b>a sends appendAccepted 0
    expect b>c sends voteResponse 1
  `,
  'an entry of an earlier term is not committed by counting (figure 8)': `
    peers a b c d e
    log a 1 2
    log b 1 2
    log c 1
    log d 1
    log e 1 3
    campaign a
    exchange a>* preVote
    exchange a>* vote
    expect a leader
    expect a term 3
    drop a>* append
    pass 110
    expect a commit 3
    catches compares-length-before-term: election-restriction
  `,
  'a disk that has lost entries gets them back, and the leader forgets that it had them': `
    peers a b c
    elect a
    propose a x y z
    settle
    crash b
    damage b 3
    start b
    expect b log 1 2
    pass 300
    expect b log 1 2 2 2 2
    expect b holds x y z
  `,
  'a truncated entry that reappears after disk damage is not mistaken for the lost one': `
    peers a b c
    elect a
    isolate a
    propose a x
    settle
    elect b
    heal
    pass 300
    expect b leader
    expect a log 1 2 3
    expect a commit 3
    crash a
    damage a 3
    start a
    expect a log 1 2 2
    pass 300
    expect a log 1 2 3
    expect a commit 3
  `,
  'a peer that has lost entries does not help to elect a leader without them': `
    peers a b c
    elect a
    cut a>c
    propose a x
    settle
    expect a holds x
    crash a
    crash b
    damage b 3
    start b
    heal
    pass 6000
    expect c preCandidate
    expect b follower
    start a
    pass 3000
    expect a leader
    expect b holds x
    expect c holds x
    catches vote-for-shorter-log: election-restriction
    catches forgets-lost-entries: leader-completeness
  `,
};

test.each(Object.entries(STORIES))('%s', (_title, script) => {
  play(script);
});
