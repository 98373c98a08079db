using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Provides one revision to a slow reader, such as a large response to a slow client. It reads from one view until that view is revoked, and then from a view
/// of the newest state, if the history still has the revision. The reader therefore gets either exactly that revision, or an error that it has been compacted
/// (V1). Use it from one thread at a time.
/// </summary>
/// <param name="open">Opens a revocable view of the newest state.</param>
/// <param name="revision">The revision to read, or 0 if any state will do.</param>
internal sealed class RevisionView(Func<StoreView> open, long revision)
{
    private StoreView? _view;

    /// <returns>The status. If it is not <see cref="StoreStatus.Ok"/>, nothing was read.</returns>
    public StoreStatus TryRead<TResult>(Func<PublishedRoot, TResult> read, out TResult result)
    {
        result = default!;
        while (_view?.TryRead(read, out result) != true)
        {
            _view = open();
            if (!_view.TryRead(CheckRevision, out StoreStatus status) || status == StoreStatus.Ok) continue;
            Close();
            return status;
        }

        return StoreStatus.Ok;
    }

    /// <summary>Closes the current view. A later read opens another one. Thread-safe.</summary>
    public void Close() => _view?.Dispose();

    /// <summary>Checks whether a state has the revision. A state can always be read at its own applied index, even without history.</summary>
    private StoreStatus CheckRevision(PublishedRoot root) =>
        revision == root.AppliedIndex ? StoreStatus.Ok : root.Header.CheckRevision(revision, root.AppliedIndex);
}
