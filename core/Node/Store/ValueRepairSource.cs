using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Nodes;

/// <summary>Responds to the requests of a peer's <see cref="ValueRepair"/>, for any kind of store. The values are read off the event loop (K6).</summary>
internal sealed class ValueRepairSource(IStore store, ISnapshotPort jobs, MessageSender sender)
{
    /// <summary>At most two of a peer's request batches are pending. Further requests are dropped, and their sender retries them.</summary>
    private const int PendingMax = 2 * ValueRepair.WindowValuesMax, PendingBytesMax = 2 * ValueRepair.WindowBytes;

    private int _pending;
    private long _pendingBytes;

    public void OnRequest(NodeId from, in ValueRequest request, ReadOnlySpan<byte> key)
    {
        if (_pending >= PendingMax || _pendingBytes >= PendingBytesMax) return;
        var read = new VersionRead(store, from, request, key.ToArray());
        (_pending, _pendingBytes) = (_pending + 1, _pendingBytes + read.Bytes);
        jobs.Submit(new SnapshotRequest.ForStore(read));
    }

    public void OnRead(VersionRead read)
    {
        (_pending, _pendingBytes) = (_pending - 1, _pendingBytes - read.Bytes);
        if (read.Found is { } found) sender.Send(read.Peer, read.Answer, new Attachment(found.Span));
    }
}

/// <summary>Searches the newest state and its history for a version that a peer has lost.</summary>
internal sealed class VersionRead(IStore store, NodeId peer, ValueRequest request, byte[] key) : StoreJob
{
    public NodeId Peer => peer;

    public ValueAnswer Answer => new(request.Digest);

    public long Bytes => (long)key.Length + request.Length;

    /// <summary>The value, or null if this node does not have it yet, has compacted it, or has lost it too.</summary>
    public ReadOnlyMemory<byte>? Found { get; private set; }

    public override bool Step()
    {
        try
        {
            Found = store.Read(this, static (root, read) => read.FindIn(root));
        }
        catch (StorageDamagedException)
        {
            // The store has now recorded the corruption.
        }
        catch (StoreReleasedException)
        {
            // The peer will retry.
        }

        return false;
    }

    private ReadOnlyMemory<byte>? FindIn(PublishedRoot root)
    {
        foreach (Row row in new PastRange(root, KeyRange.Key(key), request.Revision, RangeQuery.WholeRevision).Records(descending: false))
        {
            if (row.ModifyRevision == request.Revision && row.ValueLength == request.Length) return root.Values.LoadOnce(row);
        }

        return null;
    }
}
