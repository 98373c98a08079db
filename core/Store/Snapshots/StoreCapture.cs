using System.Buffers;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Quotas;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The kind of an item in a snapshot piece of feature level 0.2 or later. The numbers are stored in snapshots, so never change them. See
/// docs/internals/snapshot-format.md.
/// </summary>
internal enum StoreItem : byte
{
    Header = 0,

    /// <summary>A version that is older than every retained change.</summary>
    Base = 1,
    Put = 2,
    Delete = 3,
    Lease = 4,

    /// <summary>A key that is attached to the preceding lease.</summary>
    LeaseKey = 5,

    /// <summary>A lease followed by its owner, from feature level 0.5 on.</summary>
    OwnedLease = 6,

    /// <summary>A quota, from feature level 0.5 on.</summary>
    Quota = 7,

    /// <summary>A placeholder for <see cref="StoreCapture.PagesMark"/>. This value is never written.</summary>
    Pages = byte.MaxValue,
}

/// <summary>
/// Writes a published state in pieces. Without history, the pieces hold the records in key order (<see cref="RecordCodec"/>). With history, they hold the
/// header, the records that are older than every retained change, the changes in order, the leases and the quotas. Every version passes through here, so this
/// is where memory corruption is detected.
/// </summary>
/// <param name="root">The root of an open view. A checkpoint reads neither trees nor values, so it needs no view.</param>
/// <param name="pieceBytes">The approximate size of the keys and values in one piece.</param>
/// <param name="isCheckpoint">True if the versions are in pages, in which case <see cref="PagesMark"/> is written instead of them.</param>
internal class StoreCapture(PublishedRoot root, int pieceBytes, bool isCheckpoint = false) : IStateCapture
{
    /// <summary>The overhead that is counted for an item, in addition to its key and value.</summary>
    private const int ItemBytes = 16;

    private IEnumerator<Item>? _items;
    private ulong _written;
    private bool _isMarkDue;
    private int _bytesInPiece;

    /// <summary>The marker that begins each piece from feature level 0.2 on. Read as a key length of the older format, it would be -2.</summary>
    public static ReadOnlySpan<byte> Mark => [0xFE, 0xFF, 0xFF, 0xFF];

    /// <summary>A separate piece that is written in place of the versions that are in pages.</summary>
    public static ReadOnlySpan<byte> PagesMark => [0xFD, 0xFF, 0xFF, 0xFF];

    /// <summary>Reads values ahead in batches. If null, each value is read when it is written.</summary>
    public IReadAhead? ReadAhead { get; init; }

    /// <summary>
    /// Whether the last <see cref="WriteNext"/> did a step of <see cref="ReadAhead"/> without finishing its piece. The next call must use the same output.
    /// </summary>
    public bool IsPaused { get; private set; }

    /// <summary>Writes the fields of a version item that follow its kind.</summary>
    public static void WriteVersion(FieldWriter fields, StoreItem kind, in Row row, ReadOnlySpan<byte> value)
    {
        fields.Bytes(row.KeyBytes).Number(row.ModifyRevision);
        if (kind != StoreItem.Base) fields.Number(row.Step);
        if (kind != StoreItem.Delete) fields.Numbers(row.CreateRevision, row.Version, row.Lease).Bytes(value);
    }

    public bool WriteNext(IBufferWriter<byte> output)
    {
        if (_isMarkDue)
        {
            _isMarkDue = false;
            output.Write(PagesMark);
            return true;
        }

        _items ??= Items().GetEnumerator();
        int bytes = IsPaused ? _bytesInPiece : 0;
        IsPaused = false;
        while (bytes < pieceBytes && _items.MoveNext())
        {
            Item item = _items.Current;
            if (item.IsPause)
            {
                (IsPaused, _bytesInPiece) = (true, bytes);
                return true;
            }

            // The header precedes this item, so the piece is not empty.
            _isMarkDue = item.Kind == StoreItem.Pages;
            if (_isMarkDue) break;
            if (bytes == 0 && root.Header.HasHistory) output.Write(Mark);
            bytes += root.Header.HasHistory
                ? ItemBytes + Write(new FieldWriter(output), item)
                : RecordCodec.Write(output, item.Row.KeyBytes, Load(item), item.Row.Facts);
        }

        if (bytes == 0 && !isCheckpoint && _written != root.Digest) throw StateDivergedException.InMemory(root.Digest, _written);
        return bytes > 0;
    }

    public virtual void Dispose() => _items?.Dispose();

    private IEnumerable<Item> Items()
    {
        if (root.Header.HasHistory) yield return new Item(StoreItem.Header);
        foreach (Item version in isCheckpoint ? [new Item(StoreItem.Pages)] : ReadAhead is { } ahead ? VersionsWithValues(ahead) : Versions())
            yield return version;
        foreach (LeaseRecord lease in root.Leases)
        {
            yield return new Item(lease.Owner.Length == 0 ? StoreItem.Lease : StoreItem.OwnedLease, Lease: lease);
            foreach (byte[] key in lease.Keys) yield return new Item(StoreItem.LeaseKey, Key: key);
        }

        foreach (Quota quota in root.Quotas.All) yield return new Item(StoreItem.Quota, Quota: quota);
    }

    private IEnumerable<Item> Versions()
    {
        ChangeList changes = root.Changes;
        long firstKept = changes.FirstRevision;
        foreach (Row record in TreeReader.Range(root.Tree, KeyRange.All))
        {
            if (record.ModifyRevision < firstKept) yield return new Item(StoreItem.Base, record);
        }

        for (int i = 0; i < changes.Count; i++)
        {
            Row record = changes[i].Record;
            if (changes[i].Replaced is { } replaced && replaced.ModifyRevision < firstKept) yield return new Item(StoreItem.Base, replaced);
            yield return new Item(record.IsTombstone ? StoreItem.Delete : StoreItem.Put, record);
        }
    }

    private IEnumerable<Item> VersionsWithValues(IReadAhead ahead)
    {
        using IEnumerator<Item> versions = Versions().GetEnumerator();
        List<StoreItem> kinds = [];
        do
        {
            for (kinds.Clear(); !ahead.IsFull && versions.MoveNext(); kinds.Add(versions.Current.Kind)) ahead.Add(versions.Current.Row);
            while (ahead.ReadNext()) yield return new Item(default, IsPause: true);
            foreach (StoreItem kind in kinds)
            {
                (Row row, ReadOnlyMemory<byte> value) = ahead.Take();
                yield return new Item(kind, row, value);
            }
        }
        while (kinds.Count > 0);
    }

    private ReadOnlySpan<byte> Load(in Item item)
    {
        Row row = item.Row;
        ReadOnlySpan<byte> value = (ReadAhead is null && !row.IsTombstone ? root.Values.LoadOnce(row) : item.Value).Span;
        _written += row.Facts.Digest(row.KeyBytes, value);
        return value;
    }

    /// <returns>The size of the item's key and value.</returns>
    private int Write(FieldWriter fields, in Item item)
    {
        fields.Byte((byte)item.Kind);
        if (item.Kind is StoreItem.Base or StoreItem.Put or StoreItem.Delete)
        {
            WriteVersion(fields, item.Kind, item.Row, Load(item));
            return item.Row.KeyLength + item.Row.ValueLength;
        }

        if (item.Key is { } key)
        {
            fields.Bytes(key);
            return key.Length;
        }

        if (item.Lease is { } lease)
        {
            fields.Number(lease.Id).Number(lease.TimeToLiveMs).Number(lease.DeadlineMs).Flags(lease.IsImplicit);
            if (item.Kind == StoreItem.OwnedLease) fields.Name(lease.Owner);
            _written += lease.Digest();
            return lease.Owner.Length;
        }

        if (item.Quota is { } quota)
        {
            quota.Write(fields);
            _written += QuotaTable.DigestOf(quota);
            return quota.Name.Length;
        }

        (long revision, long compactRevision, long quotaBytes, LeaseClock clock) = root.Header;
        fields.Number(revision).Number(compactRevision).Number(quotaBytes).Number(clock.NowMs).Number(clock.Term).Number(clock.StampMs);
        _written += root.Header.Digest;
        return 0;
    }

    private readonly record struct Item(
        StoreItem Kind, Row Row = default, ReadOnlyMemory<byte> Value = default,
        LeaseRecord? Lease = null, byte[]? Key = null, Quota? Quota = null, bool IsPause = false);
}
