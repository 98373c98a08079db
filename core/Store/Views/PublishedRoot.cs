using System.Collections.Immutable;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// One published state of the store, with its history. Its content never changes, whatever is written or compacted later. Any thread may read its counters,
/// changes and leases. Reading its trees and values requires a <see cref="StoreView"/>.
/// </summary>
internal sealed class PublishedRoot(TreeView tree, long appliedIndex, long count, IValueStore values)
{
    internal static readonly PublishedRoot Initial = new(TreeView.Empty, 0, 0, MemoryValues.Instance);

    private bool _isHeld;

    /// <summary>The tree of live keys.</summary>
    internal TreeView Tree => tree;

    internal SlabTable Rows => tree.Rows;

    internal long AppliedIndex => appliedIndex;

    internal long Count => count;

    internal IValueStore Values => values;

    /// <summary>The tree of tombstones that history retains for deleted keys.</summary>
    internal TreeView Deleted { get; init; } = TreeView.Empty;

    internal ChangeList Changes { get => IsReleased ? throw new StoreReleasedException() : field; init; }

    internal LeaseSet Leases { get => IsReleased ? throw new StoreReleasedException() : field; init; }

    /// <summary>Whether the store has released its contents (<see cref="IStore.Release"/>), so that this state has only its numbers and quotas.</summary>
    internal bool IsReleased { get; private init; }

    /// <summary>The number of granted leases for each user. Leases without an owner are counted under the empty name.</summary>
    internal ImmutableSortedDictionary<string, int> LeasesByOwner { get; init; } = LeaseTable.NoOwners;

    /// <summary>The quotas. The usage counts of their prefixes are the current ones, not those of this state.</summary>
    internal QuotaTable Quotas { get; init; } = QuotaTable.Empty;

    internal StoreHeader Header { get; init; }

    /// <summary>The revision of the last change. Without history that is unknown, and the applied index is used instead.</summary>
    internal long StoreRevision => Header.HasHistory ? Header.Revision : appliedIndex;

    internal ulong Digest { get; init; }

    /// <inheritdoc cref="VersionedKeys.LiveBytes"/>
    internal long LiveBytes { get; init; }

    /// <inheritdoc cref="VersionedKeys.HistoryBytes"/>
    internal long HistoryBytes { get; init; }

    /// <summary>A cache that all states share until the next restore, or null if nothing has been published yet.</summary>
    internal RecentReads? Recent { get; init; }

    /// <inheritdoc cref="Recent"/>
    internal SharedWork? Shared { get; init; }

    internal IndexChurn Churn { get; init; }

    internal StepLimits Limits { get; init; }

    /// <summary>Whether a reader holds this state, and so may use its trees indefinitely.</summary>
    internal bool IsHeld
    {
        get => Volatile.Read(ref _isHeld);
        set => Volatile.Write(ref _isHeld, value);
    }

    /// <summary>Returns this state without its contents.</summary>
    internal PublishedRoot ToReleased() => new(TreeView.Empty, appliedIndex, count, MemoryValues.Instance)
    {
        IsReleased = true,
        LeasesByOwner = LeasesByOwner,
        Quotas = Quotas,
        Header = Header,
        Digest = Digest,
        LiveBytes = LiveBytes,
        HistoryBytes = HistoryBytes,
    };

    /// <summary>Returns the version or tombstone that precedes a row of the same key.</summary>
    /// <returns>The previous row, or null if there was none or it has been compacted.</returns>
    internal Row? PreviousOf(in Row row)
    {
        long firstKept = Changes.FirstRevision;
        if (row.PreviousAddress == 0 || row.ModifyRevision < firstKept) return null;
        if (row.ReplacedAddress != 0) return Rows[row.ReplacedAddress];

        // A dropped tombstone stays in its slab until the slab is cleaned, but must not be visible.
        return Rows.Find(row.PreviousAddress) is { } tombstone && tombstone.ModifyRevision >= firstKept ? tombstone : null;
    }

    /// <inheritdoc cref="IKeyValueReader.TryGet"/>
    internal KeyValueRecord? Find(ReadOnlySpan<byte> key) => TreeReader.Find(tree, key) is { } row ? new LoadedRow(row, values.Load(row)).ToRecord() : null;

    /// <inheritdoc cref="IKeyValueReader.Scan"/>
    internal KeyValueScan Scan(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, int limit, long bytesMax, IList<KeyValueRecord> output)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(limit);
        ArgumentNullException.ThrowIfNull(output);
        var page = new ScanPage(values, limit, bytesMax, output);
        return new KeyValueScan(appliedIndex, HasMore: !TreeReader.Scan(tree, prefix, after, ref page));
    }

    private struct ScanPage(IValueStore values, int limit, long bytesMax, IList<KeyValueRecord> output) : IRowVisitor
    {
        private PageBytes _bytes = new(bytesMax);

        public bool TryTake(in Row row)
        {
            if (limit-- == 0 || !_bytes.TryTake(row.KeyLength + row.ValueLength)) return false;
            output.Add(new LoadedRow(row, values.Load(row)).ToRecord());
            return true;
        }
    }
}

/// <summary>
/// Counts the memory that the writer has replaced in one store. The difference between two states bounds what a view of the older state retains.
/// </summary>
/// <param name="RetiredSlabBytes">The cumulative size of the slabs that have been removed from the table.</param>
/// <param name="RetiredNodeBytes">The cumulative size of the nodes that have been removed from the trees.</param>
/// <param name="TreeBytes">The approximate current size of the trees.</param>
internal readonly record struct IndexChurn(long RetiredSlabBytes, long RetiredNodeBytes, long TreeBytes);
