using System.Runtime.CompilerServices;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;

namespace DEngine.Store;

/// <content>Watches.</content>
internal sealed partial class StoreService
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <inheritdoc cref="IStoreChannel.WatchAsync"/>
    public async IAsyncEnumerable<WatchBatch> WatchAsync(WatchRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        StoreAnswer now = await QueryAsync(new StoreQuery.Ranges([]), null, cancellationToken).ConfigureAwait(false);
        if (request.Options.FromRevision == 0) request = request.Behind(new WatchBatch(now.AppliedIndex, []));
        var cursor = new WatchCursor(request);
        if (request.Options.WithProgress && Store.Read(cursor, static (root, cursor) => cursor.Progress(root)) is { } begun) yield return begun;
        for (List<WatchBatch> batches = []; ; batches.Clear())
        {
            (StoreStatus status, long compacted) = Store.Read(batches, (root, output) => (cursor.Read(root, output), root.Header.CompactRevision));
            if (status != StoreStatus.Ok) throw StoreErrors.Of(status, compacted);
            foreach (WatchBatch batch in batches) yield return batch;
            if (batches.Count == 0) await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }
}
