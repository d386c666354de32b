/** The lifecycle of client connections: accepting, rejecting, disconnecting and cleaning up. */
import type { RefusalReason } from '../../model/index.ts';
import { writeError } from '../../base/resp/index.ts';
import {
  isRecoverable,
  OutputBuffer,
  type Connection,
  type Runtime,
  type SystemError,
} from '../../base/runtime/index.ts';
import type { NodeStats } from '../stats/stats.ts';
import type { NodeSettings } from '../settings.ts';
import { bytesOfWait } from './blocked-clients.ts';
import type { SessionHost } from './session-host.ts';
import { Session } from './session.ts';
import { TransientSet } from './transient-set.ts';
import { MAX_CLIENTS_REPLY, TurnedAway } from './turned-away.ts';

export interface ClientsHost extends SessionHost {
  readonly runtime: Pick<Runtime, 'log' | 'timers'>;
  readonly settings: SessionHost['settings'] & Pick<NodeSettings, 'clientsMax'>;
  readonly stats: SessionHost['stats'] &
    Pick<
      NodeStats,
      'connections' | 'connectionsBeyondMax' | 'disconnectedSlow' | 'rejectedConnections'
    >;
  readonly sessions: Map<number, Session>;
  readonly cluster: SessionHost['cluster'] &
    (
      | {
          readonly auth: { releasePlace(session: Session): void };
          readonly dataPath: { refused(reason: RefusalReason, tenant: undefined): void };
        }
      | undefined
    );
  /** Sets up a new session, or returns the error with which it is rejected. */
  admit(session: Session): string | undefined;
  /** Releases all state of a disconnected client. */
  forget(session: Session): void;
}

export class Clients {
  readonly #node: ClientsHost;
  /** Replies to clients that get no session. */
  readonly #out = new OutputBuffer(4096);
  readonly #turnedAway = new TurnedAway();
  /** Oldest first; see `lingers`. */
  readonly #lingering = new TransientSet<Session>();
  /** A proxy starts elsewhere, so that ids are unique among all proxies. */
  nextId = 1;

  constructor(node: ClientsHost) {
    this.#node = node;
  }

  accept(connection: Connection, { isToReplica }: Pick<Session, 'isToReplica'>): void {
    const node = this.#node;
    // An idle node last read its clock up to a second ago.
    node.beginBatch();
    if (node.sessions.size - this.#lingering.size >= node.settings.clientsMax) {
      node.stats.connectionsBeyondMax++;
      node.cluster?.dataPath.refused('max-clients', undefined);
      this.#out.append(MAX_CLIENTS_REPLY);
      this.#turnAway(connection);
      return;
    }
    if (node.sessions.size >= node.settings.clientsMax) {
      // The limit also bounds the open files.
      const oldest = this.#lingering.first;
      oldest?.destroy();
      oldest?.onClose(undefined);
    }
    const session = new Session(node, this.nextId++, connection, isToReplica);
    const refusal = node.admit(session);
    if (refusal !== undefined) {
      writeError(this.#out, refusal);
      this.#turnAway(connection);
      return;
    }
    node.sessions.set(session.id, session);
    node.stats.connections++;
    connection.start(session);
  }

  /** Sends the error in `#out`, and closes the connection. */
  #turnAway(connection: Connection): void {
    this.#node.stats.rejectedConnections++;
    this.#turnedAway.add(connection, this.#out);
  }

  /**
   * Call when the node has sent everything and closed its side. The client may reconnect before the
   * socket is gone, so this connection stops counting against the connection limits now.
   */
  lingers(session: Session): void {
    this.#lingering.add(session);
    this.#node.cluster?.auth.releasePlace(session);
  }

  /** Cleans up after a closed connection. */
  left(session: Session, error: SystemError | undefined): void {
    const node = this.#node;
    node.sessions.delete(session.id);
    this.#lingering.delete(session);
    node.forget(session);
    if (error !== undefined) {
      node.runtime.log.write('debug', `client ${session.id} lost: ${error.message}`);
    }
  }

  /** Disconnects a client that reads its replies too slowly. */
  endSlow(session: Session): void {
    this.#node.stats.disconnectedSlow++;
    this.#node.runtime.log.write('warn', 'client disconnected: it is not reading its replies', {
      client: session.id,
      queuedBytes: session.connection.bytesQueued,
      remedy: 'if it sends a whole pipeline before it reads, shorten that or raise max-unread',
    });
    session.destroy();
  }

  /** Disconnects the client with the most buffered input, when the total exceeds `max-input`. */
  endGreedy(session: Session): void {
    this.#node.stats.disconnectedSlow++;
    this.#node.runtime.log.write('warn', 'client disconnected: input buffers exceed max-input', {
      client: session.id,
      bytes: session.input.heldBytes,
    });
    session.sendParked();
    // The error must not be taken for the reply to a request that has had an effect.
    if (!session.owesReplies) {
      writeError(
        this.#out,
        `ERR ${largestInputOf(session)} exceed max-input; closing the connection`,
      );
      session.connection.send(this.#out);
    }
    session.input.release();
    session.dropBlocked();
    // It may have taken an element.
    if (session.blocked?.reason === 'reply') session.closeAfterReply();
    // A long read keeps its request until the connection is gone.
    else if ((session.blocked?.block.bytes ?? 0) > 0) session.destroy();
    else session.close();
  }

  /** Closes the connection of a client whose input has caused an exception. */
  endFailed(session: Session, error: unknown): void {
    // After a violated invariant the data cannot be trusted: a replica has to take over.
    if (!isRecoverable(error)) throw error;
    const { message, stack = message } = error;
    this.#node.runtime.log.write('error', `client disconnected after an exception: ${stack}`, {
      client: session.id,
    });
    session.destroy();
  }

  /** Sends an error and disconnects the client. */
  end(session: Session, text: string): void {
    session.push((out) => writeError(out, text));
    session.close();
  }
}

/** Names the largest part of a client's input. */
function largestInputOf(session: Session): string {
  const { reader, transaction, watched, subscriptions } = session;
  // The input behind a waiting request waits too.
  const bufferedBytes = reader.bytesAllocated + bytesOfWait(session);
  const parts = [
    [
      session.isWaiting || session.isClogged ? 'waiting requests' : 'incomplete commands',
      bufferedBytes,
    ],
    ['commands queued in transactions', transaction?.bytes ?? 0],
    ['watched keys', watched?.bytes ?? 0],
    ['subscriptions', subscriptions?.bytes ?? 0],
  ] as const;
  return parts.reduce((largest, part) => (part[1] > largest[1] ? part : largest))[0];
}
