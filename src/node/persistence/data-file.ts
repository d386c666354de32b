/**
 * Writes, reads and removes the file of a warm restart, in the root of a disk.
 *
 * It is written under a temporary name, and renamed after it is synced. So a file with the final
 * name is complete, unless the disk has corrupted it.
 */
import {
  invariant,
  SystemError,
  type AppendFile,
  type Disk,
  type Done,
} from '../../base/runtime/index.ts';
import {
  faultOfPreamble,
  FRAME_HEADER_BYTES,
  FrameChain,
  payloadLengthOf,
  preamble,
  PREAMBLE_BYTES,
} from './file-format.ts';

export const DATA_FILE = 'data.warm';
const PARTIAL_FILE = 'data.warm.partial';

/** The error code for a corrupt file, which a retry cannot fix. */
export const DAMAGED = 'EBADMSG';

export const damaged = (message: string): SystemError => new SystemError(DAMAGED, message);

const NO_BYTES = new Uint8Array(0);

type Action = (done: Done) => void;

/** Stops at the first error. */
function inOrder([first, ...rest]: readonly Action[], done: Done): void {
  first((error) => (error !== undefined || rest.length === 0 ? done(error) : inOrder(rest, done)));
}

function removeIfThere(disk: Disk, path: string, done: Done): void {
  disk.remove(path, (error) => done(error?.code === 'ENOENT' ? undefined : error));
}

/** Checks early that a save could create its file, and removes any leftover partial file. */
export function checkWritable(disk: Disk, done: Done): void {
  disk.openAppend(PARTIAL_FILE, (error, file) => {
    if (error !== undefined) done(error);
    else inOrder([(next) => file.close(next), (next) => disk.remove(PARTIAL_FILE, next)], done);
  });
}

/**
 * The directory is synced even if there is no file: an earlier process may have died before its
 * sync.
 */
export function removeDataFile(disk: Disk, isDurable: boolean, done: Done): void {
  removeIfThere(disk, DATA_FILE, (error) => {
    if (error !== undefined || !isDurable) done(error);
    else disk.syncDirectory('.', done);
  });
}

/**
 * @param payloads the head, then the effects; none is empty, and each is valid until the next is
 * taken
 */
export function writeDataFile(disk: Disk, payloads: Iterator<Uint8Array>, done: Done): void {
  const write: Action = (written) => {
    disk.openAppend(PARTIAL_FILE, (openError, file) => {
      if (openError !== undefined) {
        written(openError);
        return;
      }
      const actions: Action[] = [
        (next) => file.append(preamble(), next),
        (next) => appendFrames(file, new FrameChain(), payloads, next),
        (next) => file.sync(next),
      ];
      inOrder(actions, (error) => file.close((closeError) => written(error ?? closeError)));
    });
  };
  const actions: Action[] = [
    (next) => removeIfThere(disk, PARTIAL_FILE, next),
    write,
    (next) => disk.rename(PARTIAL_FILE, DATA_FILE, next),
    (next) => disk.syncDirectory('.', next),
  ];
  inOrder(actions, (error) => {
    // The partial file may be what filled the disk.
    if (error !== undefined) disk.remove(PARTIAL_FILE, () => done(error));
    else done(undefined);
  });
}

function appendFrames(
  file: AppendFile,
  chain: FrameChain,
  payloads: Iterator<Uint8Array>,
  done: Done,
): void {
  const taken = payloads.next();
  const payload = taken.done === true ? NO_BYTES : taken.value;
  invariant(taken.done === true || payload.length > 0, 'an empty payload would end the file early');
  const actions: Action[] = [(next) => file.append(chain.headerOf(payload), next)];
  if (taken.done !== true) actions.push((next) => file.append(payload, next));
  inOrder(actions, (error) => {
    if (error !== undefined || taken.done === true) done(error);
    else appendFrames(file, chain, payloads, done);
  });
}

/** Reads the file's payloads in order, verifying each checksum. */
export class DataFileReader {
  readonly #disk: Disk;
  readonly #chain = new FrameChain();
  #fileBytes = 0;
  /** The header of the next frame, and where its payload begins. */
  #header: Uint8Array = NO_BYTES;
  #offset = PREAMBLE_BYTES + FRAME_HEADER_BYTES;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** Reads the first payload. Fails with `ENOENT` if there is no file. */
  open(done: Done<Uint8Array>): void {
    this.#disk.size(DATA_FILE, (sizeError, fileBytes) => {
      if (sizeError !== undefined) {
        done(sizeError, NO_BYTES);
        return;
      }
      this.#fileBytes = fileBytes;
      this.#disk.read(DATA_FILE, 0, this.#offset, (error, bytes) => {
        const fault = error === undefined ? faultOfPreamble(bytes) : undefined;
        if (error !== undefined) done(error, NO_BYTES);
        else if (fault !== undefined) done(damaged(fault), NO_BYTES);
        else {
          this.#header = bytes.subarray(PREAMBLE_BYTES);
          this.#next(done);
        }
      });
    });
  }

  /** Passes the remaining payloads to `take`, which can stop the read by returning an error. */
  readRest(take: (payload: Uint8Array) => SystemError | undefined, done: Done): void {
    let fault: SystemError | undefined;
    const arrived = (error: SystemError | undefined, payload: Uint8Array): void => {
      fault ??= error;
      if (fault !== undefined || payload.length === 0) {
        done(fault);
        return;
      }
      // Read ahead while this payload is stored. That read may fail synchronously.
      this.#next(arrived);
      fault ??= take(payload);
    };
    this.#next(arrived);
  }

  /** Reads a payload together with the header that follows it. */
  #next(done: Done<Uint8Array>): void {
    const header = this.#header;
    const offset = this.#offset;
    const length = header.length === FRAME_HEADER_BYTES ? payloadLengthOf(header) : Infinity;
    const mismatch = `the file is damaged: checksum mismatch near byte ${offset}`;
    if (length === undefined || offset + length > this.#fileBytes) {
      const truncated = `the file is truncated at byte ${this.#fileBytes}`;
      done(damaged(length === undefined ? mismatch : truncated), NO_BYTES);
      return;
    }
    this.#disk.read(DATA_FILE, offset, length + FRAME_HEADER_BYTES, (error, bytes) => {
      if (error !== undefined) {
        done(error, NO_BYTES);
        return;
      }
      const payload = bytes.subarray(0, length);
      this.#header = bytes.subarray(length);
      this.#offset += length + FRAME_HEADER_BYTES;
      if (this.#chain.isNext(header, payload)) done(undefined, payload);
      else done(damaged(mismatch), NO_BYTES);
    });
  }
}
