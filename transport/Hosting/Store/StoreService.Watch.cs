using DEngine.Engine;
using DEngine.Network.Access;
using DEngine.Protocol.KeyValue;

namespace DEngine.Store;

/// <content>Watches.</content>
internal sealed partial class StoreService
{
    /// <summary>Null: the node has no store.</summary>
    public required WatchHub? Watches { get; init; }

    /// <summary>Any thread.</summary>
    public int OpenWatches => Watches?.Count ?? 0;

    /// <summary>For a caller that can go to another node.</summary>
    public IAsyncEnumerable<WatchBatch> WatchAsync(Caller caller, WatchRequest request, CancellationToken cancellationToken) =>
        WatchAsync(caller, request, isRemote: true, cancellationToken);

    /// <inheritdoc cref="WatchReader.WatchAsync"/>
    public IAsyncEnumerable<WatchBatch> WatchAsync(Caller caller, WatchRequest request, bool isRemote, CancellationToken cancellationToken) =>
        new WatchReader(Watches, reads).WatchAsync(caller, request, isRemote, cancellationToken);
}
