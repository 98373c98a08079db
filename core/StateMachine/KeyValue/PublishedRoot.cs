namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>One published state of the store. It never changes, but for <see cref="KeyValueRecord.Previous"/>.</summary>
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

/// <summary>
/// Hands the newest <see cref="PublishedRoot"/> from the one writer to any number of readers. The only place in the core where memory ordering matters.
/// </summary>
/// <remarks>
/// The argument:
/// <list type="number">
/// <item>Release: everything that the writer stored before <see cref="Publish"/> (nodes, records, the bytes of keys and values, the root's own fields) is
/// visible to a reader that sees the reference, because the reference is stored by a release write and loaded by an acquire read.</item>
/// <item>Freeze: nodes carry the stamp of the run that made them, and the tree moves to a new stamp before the root gets here
/// (<see cref="KeyValueTree.Freeze(long)"/>). In older nodes the writer only replaces pointers, which the newest root's <see cref="TreeView"/> undoes.</item>
/// <item>Hold: a reader marks the root and then looks whether it is still the newest; the writer replaces the root and then looks for the mark. With a full
/// fence between the two steps of each, one of them sees the other: the writer leaves that root's nodes alone, or the reader tries again.</item>
/// <item>One word: tree, index and count travel behind one reference, and a reference is loaded and stored whole. They cannot be mixed from two states.</item>
/// <item>No going back: all roots go through one location, whose stores every thread sees in one order; a thread's second read is not older than its
/// first.</item>
/// <item>Lifetime: a reader's reference keeps its state alive; the garbage collector takes the place of epochs or reference counts.</item>
/// </list>
/// A reader that checks a lease first and then reads a root: the load of the lease must be an acquire too, so that the root is not loaded before it
/// (R6).
/// </remarks>
internal sealed class PublishedRootCell
{
    private PublishedRoot _newest = PublishedRoot.Initial;

#pragma warning disable RS0030 // The fences of "Hold" above.
    /// <summary>Makes the state visible to readers. The writer's thread only.</summary>
    /// <returns>A reader holds the state before it.</returns>
    internal bool Publish(PublishedRoot root) => Interlocked.Exchange(ref _newest, root).IsHeld;

    /// <summary>The newest published state, to keep for any time. It costs the writer a copy of each path that it next changes. Any thread.</summary>
    internal PublishedRoot Hold()
    {
        while (true)
        {
            PublishedRoot root = Peek();
            if (!root.IsHeld) root.IsHeld = true;
            Interlocked.MemoryBarrier();
            if (Peek() == root) return root;
        }
    }
#pragma warning restore RS0030

    /// <summary>The newest published state, for all but its trees. Any thread.</summary>
    internal PublishedRoot Peek() => Volatile.Read(ref _newest);

    /// <summary>Looks one key up in the newest published state, at no cost to the writer. Any thread.</summary>
    internal KeyValueRecord? Find(ReadOnlySpan<byte> key) =>
        TreeReader.TryFind(Peek().Tree, key, out KeyValueRecord? record) ? record : TreeReader.Find(Hold().Tree, key);
}
