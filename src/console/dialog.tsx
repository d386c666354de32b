import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiError } from './api.ts';
import { Mark } from './mark.tsx';

interface Props {
  readonly title: string;
  readonly close: () => void;
  readonly children: ComponentChildren;
}

/** A native modal: the browser traps and restores the focus, and closes it on Escape. */
export function Dialog({ title, close, children }: Props) {
  const element = useRef<HTMLDialogElement>(null);
  // A layout effect, so that the next keystroke already goes to the dialog.
  useLayoutEffect(() => {
    const { current: dialog } = element;
    dialog?.showModal();
    return () => dialog?.close();
  }, []);
  return (
    <dialog
      ref={element}
      aria-labelledby="dialog-title"
      // Ignore the event of an unmounted dialog, which another one may have replaced.
      onClose={({ currentTarget }) => currentTarget.isConnected && close()}
    >
      <h2 id="dialog-title">{title}</h2>
      {children}
    </dialog>
  );
}

interface FormProps extends Props {
  /** The label of the submit button. */
  readonly action: string;
  readonly error: unknown;
  readonly submit: (form: FormData) => void;
}

export function FormDialog({ title, close, action, error, submit, children }: FormProps) {
  return (
    <Dialog {...{ title, close }}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          submit(new FormData(event.currentTarget));
        }}
      >
        {children}
        {error !== undefined && <Fault {...{ error }} />}
        <div class="actions">
          <button type="submit" class="primary">
            {action}
          </button>
          <button type="button" onClick={close}>
            Cancel
          </button>
        </div>
      </form>
    </Dialog>
  );
}

/** `attempt` wraps a request as an event handler. `error` is that of the last request, if it failed. */
export function useAttempt() {
  const [error, setError] = useState<unknown>();
  const attempt =
    <Args extends unknown[]>(request: (...args: Args) => Promise<void>) =>
    (...args: Args): void => {
      setError(undefined);
      request(...args).catch(setError);
    };
  return { error, attempt };
}

/** The warnings of a plan or a completed change. */
export function Warnings({ warnings }: { readonly warnings: readonly string[] | undefined }) {
  return warnings?.map((warning) => (
    <p key={warning}>
      <Mark kind="warn" /> {warning}.
    </p>
  ));
}

/** Replaces a form whose change has returned warnings. */
export function SavedDialog({
  warnings,
  close,
}: Pick<Props, 'close'> & { readonly warnings: readonly string[] }) {
  return (
    <Dialog title="Saved" {...{ close }}>
      <Warnings {...{ warnings }} />
      <div class="actions">
        <button type="button" onClick={close}>
          Done
        </button>
      </div>
    </Dialog>
  );
}

export function Fault({ error }: { readonly error: unknown }) {
  const { message, hint } =
    error instanceof ApiError ? error : { message: String(error), hint: undefined };
  return (
    <p role="alert">
      <Mark kind="bad" /> {message}. {hint}
    </p>
  );
}

/** The trimmed value of a form field. */
export function textOf(form: FormData, name: string): string {
  const value = form.get(name);
  return typeof value === 'string' ? value.trim() : '';
}
