namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>One published state of the store. What it shows never changes, but for <see cref="KeyValueRecord.Previous"/>; its trees only if it is held.</summary>
internal sealed class PublishedRoot(TreeView tree, long appliedIndex, long count, IValueStore values)
{
    internal static readonly PublishedRoot Initial = new(TreeView.Empty, 0, 0, MemoryValues.Instance);

    private bool _isHeld;

    /// <summary>The keys that exist.</summary>
    internal TreeView Tree => tree;

    internal long AppliedIndex => appliedIndex;

    internal long Count => count;

    internal IValueStore Values => values;

    /// <summary>The tombstones of deleted keys that history keeps.</summary>
    internal TreeView Deleted { get; init; } = TreeView.Empty;

    internal ChangeList Changes { get; init; }

    /// <summary>The same object in all states up to the next restore. Null: nothing has been published yet.</summary>
    internal DropWatchers? DropWatchers { get; init; }

    internal LeaseSet Leases { get; init; }

    internal StoreHeader Header { get; init; }

    /// <summary>Of the last change. Without history that is not known, and the applied index stands for it.</summary>
    internal long StoreRevision => Header.HasHistory ? Header.Revision : appliedIndex;

    internal ulong Digest { get; init; }

    /// <inheritdoc cref="VersionedKeys.LiveBytes"/>
    internal long LiveBytes { get; init; }

    /// <inheritdoc cref="VersionedKeys.HistoryBytes"/>
    internal long HistoryBytes { get; init; }

    /// <summary>A reader may keep its trees for any time.</summary>
    internal bool IsHeld
    {
        get => Volatile.Read(ref _isHeld);
        set => Volatile.Write(ref _isHeld, value);
    }

    /// <inheritdoc cref="IKeyValueReader.Scan"/>
    internal KeyValueScan Scan(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, int limit, long bytesMax, IList<KeyValueRecord> output)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(limit);
        ArgumentNullException.ThrowIfNull(output);
        int first = output.Count;
        bool hasMore = TreeReader.Scan(tree, prefix, after, limit, output);
        var page = new PageBytes(bytesMax);
        for (int i = first; i < output.Count; i++)
        {
            if (!page.TryTake(output[i].Key.Length + values.LengthOf(output[i])))
            {
                PageBytes.RemoveFrom(output, i);
                return new KeyValueScan(appliedIndex, HasMore: true);
            }

            output[i] = values.Load(output[i]);
        }

        return new KeyValueScan(appliedIndex, hasMore);
    }
}
