/** Applies the cluster's config documents to a node's settings. */
import type { NodeSettings } from '../settings.ts';

export class PushedSettings {
  /** The original values of the settings that the last document overrode. */
  #before: Partial<NodeSettings> = {};

  /** Settings that the previous document set and this one omits revert to their originals. */
  replace(current: NodeSettings, settings: Partial<NodeSettings>): void {
    Object.assign(current, this.#before);
    this.#before = Object.fromEntries(
      Object.entries(current).filter(([name]) => Object.hasOwn(settings, name)),
    );
    Object.assign(current, settings);
  }
}
