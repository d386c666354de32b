/** `--if-revision`: a change is refused if the record has been modified since it was read. */
import { asRevision, type Revision } from '../../model/ids.ts';
import { countFlag } from '../input/flags.ts';

export const revisionFlag = countFlag({ min: 0 })({
  summary: 'Exit with 6 and change nothing unless the revision matches. -o wide shows it.',
});

export function guardOf(flags: { readonly 'if-revision'?: number | undefined }): {
  ifRevision?: Revision;
} {
  const revision = flags['if-revision'];
  return revision === undefined ? {} : { ifRevision: asRevision(revision) };
}
