/** Where the metadata are kept in the place of the peers' disks, as people write it. */
import {
  formatStoreAddress,
  parseStoreAddress,
  STORE_FORM,
  type StoreAddress,
} from '../../meta/external/index.ts';
import type { Kind } from '../input/kinds.ts';

export const storeAddress: Kind<StoreAddress> = {
  label: '<url>',
  form: STORE_FORM,
  parse: parseStoreAddress,
  format: formatStoreAddress,
};
