/** The Raft I/O shell on real disks and sockets. */
import { afterEach, describe, expect, test } from 'vitest';
import { SystemError } from '../../../src/base/runtime/index.ts';
import type { AppendFile, Disk } from '../../../src/base/runtime/index.ts';
import { asClusterId } from '../../../src/raft/types.ts';
import { until } from '../../harness/until.ts';
import { RealCluster } from './real-cluster.ts';

const ABC = ['a', 'b', 'c'];
let cluster: RealCluster;

async function newCluster(names: readonly string[], options = {}): Promise<void> {
  cluster = new RealCluster(options);
  await cluster.begin(names);
  await until('there is a leader', () => cluster.leader !== undefined);
}

afterEach(async () => {
  await cluster.close();
});

/** A disk whose syncs fail while `isBroken` returns true. */
function breakable(disk: Disk, isBroken: () => boolean): Disk {
  return {
    read: (path, offset, length, done) => disk.read(path, offset, length, done),
    size: (path, done) => disk.size(path, done),
    rename: (from, to, done) => disk.rename(from, to, done),
    remove: (path, done) => disk.remove(path, done),
    list: (directory, done) => disk.list(directory, done),
    makeDirectory: (directory, done) => disk.makeDirectory(directory, done),
    syncDirectory: (directory, done) => disk.syncDirectory(directory, done),
    lock: (path, done) => disk.lock(path, done),
    openAppend(path, done) {
      disk.openAppend(path, (error, file) => {
        if (error !== undefined) done(error, file);
        else done(undefined, breakableFile(file, isBroken));
      });
    },
  };
}

function breakableFile(file: AppendFile, isBroken: () => boolean): AppendFile {
  return {
    append: (bytes, done) => file.append(bytes, done),
    truncate: (length, done) => file.truncate(length, done),
    close: (done) => file.close(done),
    sync: (done) =>
      file.sync((error) => done(isBroken() ? new SystemError('EIO', 'the disk is broken') : error)),
  };
}

describe('three peers', () => {
  test('apply proposals from any peer once and in order, and serve reads on all', async () => {
    await newCluster(ABC);
    const commands = Array.from({ length: 60 }, (_, at) => `command ${at}`);
    const outcomes = await Promise.all(
      commands.map((command, at) => cluster.propose(ABC[at % 3], command)),
    );
    expect(outcomes.every(({ kind }) => kind === 'applied')).toBe(true);
    const seen = await Promise.all(ABC.map((name) => cluster.read(name)));
    expect(seen[0].toSorted()).toEqual(commands.toSorted());
    expect(seen[1]).toEqual(seen[0]);
    expect(seen[2]).toEqual(seen[0]);
  });

  test('continue without their leader, which catches up when it rejoins', async () => {
    await newCluster(ABC);
    expect(await cluster.propose('a', 'before')).toMatchObject({ kind: 'applied' });
    const lost = String(cluster.leader?.id);
    const other = ABC.find((name) => name !== lost) ?? '';
    await cluster.stop(lost);
    expect(await cluster.propose(other, 'meanwhile')).toMatchObject({ kind: 'applied' });
    await cluster.start(lost);
    expect(await cluster.read(lost)).toEqual(['before', 'meanwhile']);
  });

  test('hand over leadership without an election timeout', async () => {
    await newCluster(ABC);
    await cluster.propose('a', 'x');
    const old = cluster.leader;
    const term = old?.peer.status().term ?? 0;
    const outcome = await new Promise((resolve) => {
      old?.peer.transferLeadership(undefined, resolve);
    });
    expect(outcome).toEqual({ accepted: true });
    await until('another leads', () => {
      const { leader } = cluster;
      return leader !== undefined && leader.id !== old?.id;
    });
    expect(cluster.leader?.peer.status().term).toBe(term + 1);
    expect(await cluster.propose('b', 'y')).toMatchObject({ kind: 'applied' });
  });

  test('recover acknowledged commands from snapshot and log after a full restart', async () => {
    await newCluster(ABC, { snapshotEntries: 8, limits: { trailingEntries: 2 } });
    const commands = Array.from({ length: 21 }, (_, at) => `command ${at}`);
    for (const command of commands) await cluster.propose('b', command);
    await until('snapshots are taken', () =>
      cluster.peers.every(({ peer }) => (peer.status().snapshotIndex ?? 0) > 8),
    );
    for (const name of ABC) await cluster.stop(name);
    for (const name of ABC) await cluster.start(name);
    expect(await cluster.read('c')).toEqual(commands);
  });

  test('add a fourth with a chunked snapshot, and remove the leader', async () => {
    const limits = { trailingEntries: 0, snapshotChunkBytes: 16 };
    await newCluster(ABC, { snapshotEntries: 5, limits });
    for (let at = 0; at < 12; at++) await cluster.propose('a', `command ${at}`);
    await cluster.reserve(['d']);
    const fourth = await cluster.start('d');
    const { leader } = cluster;
    const gone = String(leader?.id);
    const staying = [...ABC.filter((name) => name !== gone), 'd'];
    const outcome = await new Promise((resolve) => {
      const change = { voters: cluster.voters(staying), learners: new Map() };
      leader?.peer.change(change, resolve);
    });
    expect(outcome).toEqual({ accepted: true });
    await until('the fourth votes and the first does not', () => {
      const { configuration } = fourth.peer.status();
      return String(configuration.voters) === String(staying.toSorted());
    });
    expect(fourth.peer.status().snapshotIndex).toBeGreaterThan(0);
    await cluster.stop(gone);
    expect(await cluster.propose('d', 'last')).toMatchObject({ kind: 'applied' });
    expect((await cluster.read('d')).length).toBe(13);
  });

  test('lose no command and apply none twice across leader changes', async () => {
    await newCluster(ABC, { limits: { electionTimeoutMs: 200, heartbeatIntervalMs: 40 } });
    const outcomes = new Map<string, string>();
    const proposals = Array.from({ length: 120 }, async (_, at) => {
      const command = `command ${at}`;
      await new Promise((resolve) => {
        setTimeout(resolve, at * 15);
      });
      const { kind } = await cluster.propose(ABC[at % 3], command);
      outcomes.set(command, kind);
    });
    for (let round = 0; round < 4; round++) {
      await new Promise((resolve) => {
        setTimeout(resolve, 400);
      });
      cluster.leader?.peer.transferLeadership(undefined, () => undefined);
    }
    await Promise.all(proposals);
    const seen = await cluster.read('a');
    expect(new Set(seen).size).toBe(seen.length);
    for (const [command, kind] of outcomes) {
      if (kind === 'applied') expect(seen).toContain(command);
      if (kind === 'refused') expect(seen).not.toContain(command);
    }
    expect([...outcomes.values()].filter((kind) => kind === 'applied').length).toBe(120);
  });
});

describe('a peer', () => {
  test('commits and reads as a single-node cluster', async () => {
    await newCluster(['a']);
    expect(await cluster.propose('a', 'x')).toMatchObject({ kind: 'applied' });
    expect(await cluster.read('a')).toEqual(['x']);
  });

  test('stops if its disk fails, and the others continue', async () => {
    await newCluster(ABC);
    const broken = String(cluster.leader?.id);
    await cluster.stop(broken);
    let isBroken = false;
    const again = await cluster.start(broken, {}, (disk) => breakable(disk, () => isBroken));
    const other = ABC.find((name) => name !== broken) ?? '';
    await cluster.propose(other, 'before');
    isBroken = true;
    await cluster.propose(other, 'after');
    await until('it has stopped', () => again.failure !== undefined);
    expect(again.failure?.message).toMatch(/EIO|broken/);
    expect(await cluster.propose(broken, 'x', 300)).toEqual({ kind: 'refused', reason: 'stopped' });
    expect(await cluster.read(other)).toEqual(['before', 'after']);
  });

  test('fails pending proposals and reads when it stops', async () => {
    await newCluster(ABC);
    const [first, second] = ABC.filter((name) => name !== String(cluster.leader?.id));
    const { peer } = cluster.running.get(first) ?? {};
    await cluster.stop(String(cluster.leader?.id));
    await cluster.stop(second);
    const proposal = cluster.propose(first, 'x');
    const read = new Promise((resolve) => {
      peer?.read(resolve);
    });
    await cluster.stop(first);
    expect((await proposal).kind).toMatch(/refused|unknown/);
    expect(await read).toMatchObject({ kind: 'refused' });
    expect(peer?.status().isStopped).toBe(true);
  });

  test('refuses an oversized proposal, and times out one without a quorum', async () => {
    await newCluster(ABC, { limits: { commandBytesMax: 100 } });
    const tooLarge = await cluster.propose('a', 'x'.repeat(101));
    expect(tooLarge).toEqual({ kind: 'refused', reason: 'tooLarge' });
    const { leader } = cluster;
    for (const name of ABC) if (name !== leader?.id) await cluster.stop(name);
    const outcome = await cluster.propose(String(leader?.id), 'x', 500);
    expect(outcome.kind).toMatch(/refused|unknown/);
  });

  test("refuses another cluster's directory, and one that is in use", async () => {
    await newCluster(['a']);
    await expect(cluster.start('a')).rejects.toThrow(/in use/);
    await cluster.stop('a');
    const other = { cluster: asClusterId('other') };
    await expect(cluster.start('a', other)).rejects.toThrow(/belongs to cluster real/);
    await cluster.start('a');
    expect(await cluster.propose('a', 'x')).toMatchObject({ kind: 'applied' });
  });
});
