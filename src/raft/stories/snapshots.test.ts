/** Scripted tests of snapshots for lagging followers: see `testing/script.ts`. */
import { test } from 'vitest';
import { play } from '../testing/script.ts';

const STORIES = {
  'a follower whose entries were compacted gets a snapshot, then entries': `
    peers a b c
    elect a
    crash c
    propose a x y
    settle
    snapshot a
    propose a z
    settle
    start c
    pass 300
    expect c holds x y z
    expect a>c replicate
  `,
  'a snapshot is sent in chunks': `
    peers a b c
    tight snapshotChunkBytes 3
    elect a
    crash c
    propose a one two three four
    settle
    snapshot a
    start c
    pass 300
    expect c holds one two three four
    expect a>c replicate
  `,
  'only a lost chunk is resent': `
    peers a b c
    tight snapshotChunkBytes 8
    elect a
    crash c
    propose a one two three
    settle
    snapshot a
    start c
    timeout a
    exchange a>c heartbeat
    exchange a>c append
    expect a>c snapshot
    exchange a>c snapshotChunk
    drop a>c snapshotChunk
    pass 2000
    expect c holds one two three
  `,
  'an acknowledgement that covers the snapshot ends its transfer': `
    peers a b c
    elect a
    crash c
    propose a x
    settle
    snapshot a
    start c
    timeout a
    deliver a>c heartbeat
    deliver c>a heartbeatResponse
    deliver a>c append
    deliver c>a appendRejected
    expect a>c snapshot
    deliver a>c snapshotChunk
    expect c holds x
    deliver c>a appendAccepted
    expect a>c replicate
  `,
  'a snapshot replaces all conflicting entries': `
    peers a b c
    elect a
    isolate a
    propose a p q r s
    crash a
    elect b
    propose b x y
    settle
    snapshot b
    snapshot c
    heal
    start a
    pass 1000
    expect a holds x y
    expect a log
    propose b z
    settle
    expect a holds x y z
    catches snapshot-keeps-suffix: compared-first
  `,
  'a delayed old snapshot is not installed': `
    peers a b c
    elect a
    crash c
    propose a x
    settle
    snapshot a
    start c
    timeout a
    exchange a>c heartbeat
    exchange a>c append
    repeat a>c snapshotChunk
    propose a y
    settle
    expect c holds x y
    pass 200
    expect c holds x y
    catches snapshot-sets-back: not ahead of the commit index
  `,
  'a snapshot brings the configuration of its last entry': `
    peers a b c spare d
    elect a
    crash c
    change a voters=a,b,d
    pass 500
    expect a voters a b d
    propose a x
    settle
    snapshot a
    change a voters=a,b,c,d
    start c
    pass 500
    expect c voters a b c d
    expect c holds x
    catches snapshot-keeps-membership: configuration-of-snapshot
  `,
  'a peer restarts from its snapshot and the log after it': `
    peers a b c
    elect a
    propose a x y
    settle
    snapshot b
    propose a z
    settle
    restart b
    expect b holds x y
    pass 200
    expect b holds x y z
  `,
};

test.each(Object.entries(STORIES))('%s', (_title, script) => {
  play(script);
});
