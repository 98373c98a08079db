using System.Collections.Immutable;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// One published state of the store, with its history. What it shows never changes, whatever is written or compacted later. Any thread may read its numbers, its
/// changes and its leases. Its trees and its values are for a reader with a <see cref="StoreView"/>.
/// </summary>
internal sealed class PublishedRoot(TreeView tree, long appliedIndex, long count, IValueStore values)
{
    internal static readonly PublishedRoot Initial = new(TreeView.Empty, 0, 0, MemoryValues.Instance);

    private bool _isHeld;

    /// <summary>The keys that exist.</summary>
    internal TreeView Tree => tree;

    internal SlabTable Rows => tree.Rows;

    internal long AppliedIndex => appliedIndex;

    internal long Count => count;

    internal IValueStore Values => values;

    /// <summary>The tombstones of deleted keys that history keeps.</summary>
    internal TreeView Deleted { get; init; } = TreeView.Empty;

    internal ChangeList Changes { get => IsReleased ? throw new StoreReleasedException() : field; init; }

    internal LeaseSet Leases { get => IsReleased ? throw new StoreReleasedException() : field; init; }

    /// <summary>Whether the store has released its contents (<see cref="IStore.Release"/>), so that this state has only its numbers and quotas.</summary>
    internal bool IsReleased { get; private init; }

    /// <summary>How many granted leases each user has. The empty name has those without an owner.</summary>
    internal ImmutableSortedDictionary<string, int> LeasesByOwner { get; init; } = LeaseTable.NoOwners;

    /// <summary>The counts of its prefixes are those of the present, and not of this state.</summary>
    internal QuotaTable Quotas { get; init; } = QuotaTable.Empty;

    internal StoreHeader Header { get; init; }

    /// <summary>Of the last change. Without history that is not known, and the applied index stands for it.</summary>
    internal long StoreRevision => Header.HasHistory ? Header.Revision : appliedIndex;

    internal ulong Digest { get; init; }

    /// <inheritdoc cref="VersionedKeys.LiveBytes"/>
    internal long LiveBytes { get; init; }

    /// <inheritdoc cref="VersionedKeys.HistoryBytes"/>
    internal long HistoryBytes { get; init; }

    /// <summary>The same object in all states up to the next restore. Null: nothing has been published yet.</summary>
    internal RecentReads? Recent { get; init; }

    /// <inheritdoc cref="Recent"/>
    internal SharedWork? Shared { get; init; }

    internal IndexWear Wear { get; init; }

    internal StepLimits Limits { get; init; }

    /// <summary>A reader may keep its trees for any time.</summary>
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

    /// <summary>The version or tombstone of a key before another one.</summary>
    /// <returns>Null: there was none, or it is compacted.</returns>
    internal Row? PreviousOf(in Row row)
    {
        long firstKept = Changes.FirstRevision;
        if (row.PreviousAddress == 0 || row.ModifyRevision < firstKept) return null;
        if (row.ReplacedAddress != 0) return Rows[row.ReplacedAddress];

        // A tombstone that has been dropped stays in its slab until that is cleaned, which must not show.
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

/// <summary>Counts what the writer has replaced in one store's memory. The difference between two states bounds what a view of the older one retains.</summary>
/// <param name="RetiredSlabBytes">Of the slabs that have left the table.</param>
/// <param name="RetiredNodeBytes">Of the nodes that have left the trees.</param>
/// <param name="TreeBytes">Of the trees as they are, about.</param>
internal readonly record struct IndexWear(long RetiredSlabBytes, long RetiredNodeBytes, long TreeBytes);
