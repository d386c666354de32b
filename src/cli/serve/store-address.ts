/** The flag type for the URL of an external metadata store. */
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
