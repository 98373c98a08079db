using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Shows one revision to a reader that takes its time, such as a long answer to a slow client. It reads from one view for as long as that is not revoked, and then
/// from a view of the newest state if history still has the revision. So a reader gets exactly that revision, or is told that it is compacted (V1). One thread at a time.
/// </summary>
/// <param name="open">Opens a revocable view of the newest state.</param>
/// <param name="revision">What the reader shows; 0: any state will do.</param>
internal sealed class RevisionView(Func<StoreView> open, long revision)
{
    private StoreView? _view;

    /// <returns>Anything but <see cref="StoreStatus.Ok"/>: nothing was read.</returns>
    public StoreStatus TryRead<TResult>(Func<PublishedRoot, TResult> read, out TResult result)
    {
        result = default!;
        while (_view?.TryRead(read, out result) != true)
        {
            _view = open();
            if (!_view.TryRead(Judge, out StoreStatus status) || status == StoreStatus.Ok) continue;
            Close();
            return status;
        }

        return StoreStatus.Ok;
    }

    /// <summary>A later read opens another view. Any thread.</summary>
    public void Close() => _view?.Dispose();

    /// <summary>A state shows its own index even without history.</summary>
    private StoreStatus Judge(PublishedRoot root) => revision == root.AppliedIndex ? StoreStatus.Ok : root.Header.Judge(revision, root.AppliedIndex);
}
