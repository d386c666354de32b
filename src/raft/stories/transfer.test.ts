/** Scripted tests of leadership transfer: see `testing/script.ts`. */
import { test } from 'vitest';
import { play } from '../testing/script.ts';

const STORIES = {
  'a transfer to an up-to-date peer takes one election': `
    peers a b c
    elect a
    transfer a b
    settle
    expect b leader
    expect b term 3
    expect a follows b
  `,
  'a transfer to a lagging peer waits until it has caught up': `
    peers a b c
    elect a
    cut a c
    propose a x
    settle
    heal
    transfer a c
    expect a>c sends timeoutNow 0
    pass 300
    expect c leader
    expect c holds x
  `,
  'a transfer to a peer that needs a snapshot waits for the snapshot': `
    peers a b c
    elect a
    crash c
    propose a x
    settle
    snapshot a
    start c
    transfer a c
    pass 400
    expect c leader
    expect c holds x
  `,
  'a follower refuses a transfer': `
    peers a b c
    elect a
    transfer b c
    expect refused notLeader
    settle
    expect a leader
  `,
  'a transfer to the leader itself, a learner or a non-member is refused': `
    peers a b learners c spare d
    elect a
    transfer a a
    expect refused notMember
    transfer a c
    expect refused notMember
    transfer a d
    expect refused notMember
    expect a leader
  `,
  'proposals are refused during a transfer, so that it can finish': `
    peers a b c
    elect a
    cut a c
    transfer a c
    propose a x
    expect refused transferring
    pass 700
    propose a x
    expect accepted
    settle
    expect b holds x
  `,
  'a transfer is abandoned after an election timeout': `
    peers a b c
    elect a
    cut a c
    transfer a c
    pass 700
    expect a leader
    heal
    pass 300
    expect a leader
    expect a term 2
  `,
  'a repeated transfer changes nothing, and one to another peer replaces it': `
    peers a b c
    elect a
    cut a c
    transfer a c
    transfer a c
    transfer a b
    settle
    expect b leader
  `,
  'a later term ends a transfer': `
    peers a b c
    elect a
    cut a c
    transfer a c
    elect b
    settle
    expect a follows b
    propose a x
    settle
    expect b holds x
  `,
  'reads are answered during a transfer': `
    peers a b c
    elect a
    cut a c
    transfer a c
    read a r
    settle
    expect read r 2
  `,
  'the target is elected even though the others hear from the leader': `
    peers a b c d e
    elect a
    pass 300
    transfer a e
    settle
    expect e leader
    expect d follows e
  `,
  'a membership change is refused during a transfer': `
    peers a b c
    elect a
    slow c
    transfer a c
    deliver a>c timeoutNow
    expect c candidate
    change a voters=a,b
    expect refused transferring
  `,
};

test.each(Object.entries(STORIES))('%s', (_title, script) => {
  play(script);
});
