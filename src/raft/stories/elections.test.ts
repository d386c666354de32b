/** Scripted tests of elections and votes: see `testing/script.ts`. */
import { test } from 'vitest';
import { play } from '../testing/script.ts';

const STORIES = {
  'a lone voter elects itself, once its vote is on its disk': `
    peers a
    slow a
    campaign a
    expect a candidate
    expect a term 2
    write a 1
    expect a leader
    expect a commit 0
    write a
    expect a commit 2
    propose a x
    expect a commit 2
    write a
    expect a commit 3
    expect a holds x
    catches leader-counts-unsynced-self: on too few disks
    catches commit-of-earlier-term: commits entry 1 of term 1
  `,
  'three voters elect the first candidate': `
    peers a b c
    elect b
    expect a follows b
    expect c follows b
    expect a term 2
    catches vote-before-sync: sends voteResponse of term 2, but its disk
    catches candidacy-before-sync: sends vote of term 2, but its disk
    catches ack-before-sync: before it is on its disk
  `,
  'exactly one of two simultaneous candidates wins': `
    peers a b c
    campaign a
    campaign b
    deliver a>c preVote
    deliver b>c preVote
    deliver c>a
    deliver c>b
    expect a candidate
    expect b candidate
    deliver a>c vote
    deliver b>c vote
    settle
    expect a leader
    expect b follows a
    catches vote-twice-in-a-term: one-vote-a-term
  `,
  'a pre-candidate with an outdated log is refused, and becomes a follower again': `
    peers a b c
    log a 1 1
    log b 1 1 2
    log c 1 1 2
    campaign a
    settle
    expect a follower
    expect a term 2
    expect b term 2
    elect b
    expect a log 1 1 2 3
  `,
  'a duplicated vote counts once': `
    peers a b c d e
    campaign a
    deliver a>* preVote
    deliver *>a preVoteResponse
    deliver a>b vote
    repeat b>a voteResponse
    deliver b>a voteResponse
    expect a candidate
    catches counts-every-vote: election-safety
  `,
  'a pre-vote changes no state at its recipients': `
    peers a b c
    campaign a
    deliver a>b preVote
    expect b term 1
    expect b vote none
    expect b>a sends preVoteResponse
  `,
  'an answer to an earlier pre-vote does not count for a later one': `
    peers a b c
    campaign a
    deliver a>b preVote
    drop a>c preVote
    campaign c
    exchange c>b preVote
    exchange c>b vote
    expect c leader
    deliver c>a append
    expect a term 2
    timeout a
    expect a preCandidate
    deliver b>a preVoteResponse
    expect a preCandidate
    expect a term 2
  `,
  'a partitioned peer returns without having raised its term': `
    peers a b c
    elect a
    isolate c
    pass 6000
    expect c preCandidate
    expect c term 2
    heal
    pass 500
    expect a leader
    expect a term 2
    expect c follows a
  `,
  'a peer that is cut off from only the leader does not depose it': `
    peers a b c
    elect a
    cut a>c
    pass 8000
    expect a leader
    expect a term 2
    expect b follows a
    catches no-loyalty: expect a leader
  `,
  'a leader that hears from no majority steps down, and follows the next one': `
    peers a b c
    elect a
    isolate a
    pass 800
    expect a follower
    pass 3000
    heal
    pass 2000
    expect a follower
    expect b leader
  `,
  'a leader that can send but not receive is replaced': `
    peers a b c
    elect a
    cut b>a
    cut c>a
    pass 4000
    expect a follows none
    heal
    pass 2000
    expect b leader
    expect a follows b
    catches deaf-leader-stays: heard-leader
    catches vote-survives-term: expect b leader
  `,
  'a candidate stuck in a later term frees itself through the leader that it cannot follow': `
    peers a b c
    elect a
    transfer a c
    cut c>a
    cut c>b
    settle
    expect c candidate
    expect c term 3
    expect a leader
    pass 200
    heal
    pass 3000
    expect c leader
    expect a follows c
    catches silent-to-earlier-terms: expect c leader
  `,
  'a peer that believes it is a learner still answers vote requests': `
    peers a b learners c
    elect a
    change a voters=a,b,c
    cut a>c
    settle
    expect a voters a b c
    expect c learners c
    crash a
    heal
    pass 3000
    expect b leader
    expect c learners
  `,
  'a candidate that has lost does not count its own late vote': `
    peers a b c
    slow a
    campaign a
    exchange a>b preVote
    expect a candidate
    elect b
    expect a follows b
    write a
    expect a follower
    settle
    expect b leader
    expect a follows b
  `,
  'a leader on an overloaded machine keeps leading after a long stall': `
    peers a b c
    elect a
    wait-limit a 2400
    wait-limit b 2400
    wait-limit c 2400
    stall 2000
    expect a leader
    expect b follows a
    pass 500
    stall 1000
    pass 1000
    expect a leader
    expect a term 2
    expect c follows a
  `,
  'under overload, the leader and its followers wait longer for each other': `
    peers a b c
    elect a
    wait-limit a 2000
    wait-limit b 2000
    isolate a
    pass 2400
    expect a leader
    expect b follows a
    expect c term 2
    pass 2000
    expect a follower
    expect c term 3
  `,
  'the longer wait ends with the overload': `
    peers a b c
    elect a
    wait-limit b 2400
    wait-limit c 2400
    crash a
    pass 1300
    expect b term 2
    wait-limit b 0
    pass 100
    wait-limit c 0
    pass 1300
    expect b term 3
  `,
  'the longer wait does not apply to a leader whose connections have closed': `
    peers a b c
    elect a
    wait-limit b 2000
    wait-limit c 2000
    crash a
    lost b>a
    lost c>a
    pass 1300
    expect b term 3
  `,
  'the longer wait applies again once that leader has reconnected': `
    peers a b c
    elect a
    wait-limit b 2000
    wait-limit c 2000
    lost b>a
    lost c>a
    pass 200
    crash a
    pass 2000
    expect b follows a
    expect c follows a
  `,
  'a vote is not sent before it is on the disk': `
    peers a b c
    slow b
    campaign a
    exchange a>b preVote
    deliver a>b vote
    expect b vote a
    expect b>a sends voteResponse 0
    write b
    expect b>a sends voteResponse 1
  `,
  'a vote survives a crash': `
    peers a b c
    campaign a
    exchange a>b preVote
    deliver a>b vote
    expect b vote a
    restart b
    expect b vote a
    expect b term 2
    campaign c
    deliver c>b
    expect b vote a
  `,
  'a vote that was not written is forgotten, and was not sent': `
    peers a b c
    slow b
    campaign a
    exchange a>b preVote
    deliver a>b vote
    restart b
    expect b term 1
    expect b>a sends voteResponse 0
  `,
  'a new leader writes an entry of its own term, and commits older entries only with it': `
    peers a b c
    log a 1 1 1
    log b 1
    log c 1
    campaign a
    exchange a>* preVote
    exchange a>* vote
    expect a leader
    expect a log 1 1 1 2
    expect a commit 0
    settle
    expect a commit 4
    expect b log 1 1 1 2
  `,
};

test.each(Object.entries(STORIES))('%s', (_title, script) => {
  play(script);
});
