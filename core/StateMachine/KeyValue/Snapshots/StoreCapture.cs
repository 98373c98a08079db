using System.Buffers;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>What follows in a piece of feature level 0.2. In snapshots: never renumber. See docs/internals/snapshot-format.md.</summary>
internal enum StoreItem : byte
{
    Header = 0,

    /// <summary>A version that is older than every kept change.</summary>
    Base = 1,
    Put = 2,
    Delete = 3,
    Lease = 4,

    /// <summary>A key of the lease before it.</summary>
    LeaseKey = 5,

    /// <summary>Never written: stands for <see cref="StoreCapture.PagesMark"/>.</summary>
    Pages = byte.MaxValue,
}

/// <summary>
/// Writes a published state in pieces. Without history they hold the records in order of key (<see cref="RecordCodec"/>). With it they hold the header, the
/// records that no kept change has made, the changes in order, and the leases. Every version passes by, so this is where memory that has changed by itself is
/// found out.
/// </summary>
/// <param name="root">Never changes, for only <see cref="KeyValueRecord.Previous"/> does, and that is not read here.</param>
/// <param name="pieceBytes">Of keys and values in one piece, about.</param>
/// <param name="isCheckpoint">The versions are in pages, and <see cref="PagesMark"/> stands for them.</param>
internal class StoreCapture(PublishedRoot root, int pieceBytes, bool isCheckpoint = false) : IStateCapture
{
    /// <summary>What an item counts as beside its key and value.</summary>
    private const int ItemBytes = 16;

    private IEnumerator<Item>? _items;
    private ulong _written;
    private bool _isMarkDue;
    private int _bytesInPiece;

    /// <summary>Begins each piece of feature level 0.2: as the length of a key it would be -2.</summary>
    public static ReadOnlySpan<byte> Mark => [0xFE, 0xFF, 0xFF, 0xFF];

    /// <summary>A piece of its own, in place of what is in pages.</summary>
    public static ReadOnlySpan<byte> PagesMark => [0xFD, 0xFF, 0xFF, 0xFF];

    /// <summary>Null: each value is read when it is written.</summary>
    public IReadAhead? ReadAhead { get; init; }

    /// <summary>The last <see cref="WriteNext"/> has done a step of <see cref="ReadAhead"/> and has not ended its piece. The next call needs the same output.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>Writes a version as an item, behind its kind.</summary>
    public static void WriteVersion(FieldWriter fields, StoreItem kind, KeyValueRecord whole)
    {
        fields.Bytes(whole.KeyBytes).Number(whole.ModifyRevision);
        if (kind != StoreItem.Base) fields.Number(whole.Step);
        if (kind != StoreItem.Delete) fields.Number(whole.CreateRevision).Number(whole.Version).Number(whole.Lease).Bytes(whole.Value.Span);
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
            if (_items.Current.IsPause)
            {
                (IsPaused, _bytesInPiece) = (true, bytes);
                return true;
            }

            // The header precedes it, so the piece is not empty.
            _isMarkDue = _items.Current.Kind == StoreItem.Pages;
            if (_isMarkDue) break;
            if (bytes == 0 && root.Header.HasHistory) output.Write(Mark);
            bytes += root.Header.HasHistory ? ItemBytes + Write(new FieldWriter(output), _items.Current) : RecordCodec.Write(output, Load(_items.Current.Record!));
        }

        if (bytes == 0 && !isCheckpoint && _written != root.Digest) throw StateDivergedException.InMemory(root.Digest, _written);
        return bytes > 0;
    }

    public virtual void Dispose() => _items?.Dispose();

    private IEnumerable<Item> Items()
    {
        if (root.Header.HasHistory) yield return new Item(StoreItem.Header);
        foreach (Item version in isCheckpoint ? [new Item(StoreItem.Pages)] : ReadAhead is { } ahead ? VersionsWithValues(ahead) : Versions()) yield return version;
        foreach (LeaseRecord lease in root.Leases)
        {
            yield return new Item(StoreItem.Lease, Lease: lease);
            foreach (byte[] key in lease.Keys) yield return new Item(StoreItem.LeaseKey, Key: key);
        }
    }

    private IEnumerable<Item> Versions()
    {
        ChangeList changes = root.Changes;
        long firstKept = changes.FirstRevision;
        foreach (KeyValueRecord record in TreeReader.Range(root.Tree, KeyRange.All))
        {
            if (record.ModifyRevision < firstKept) yield return new Item(StoreItem.Base, record);
        }

        for (int i = 0; i < changes.Count; i++)
        {
            changes.PrefetchAfter(i, static change => change.Record);
            (KeyValueRecord record, KeyValueRecord? replaced) = changes[i];
            if (replaced?.ModifyRevision < firstKept) yield return new Item(StoreItem.Base, replaced);
            yield return new Item(record.IsTombstone ? StoreItem.Delete : StoreItem.Put, record);
        }
    }

    private IEnumerable<Item> VersionsWithValues(IReadAhead ahead)
    {
        using IEnumerator<Item> versions = Versions().GetEnumerator();
        List<StoreItem> kinds = [];
        do
        {
            for (kinds.Clear(); !ahead.IsFull && versions.MoveNext(); kinds.Add(versions.Current.Kind)) ahead.Add(versions.Current.Record!);
            while (ahead.ReadNext()) yield return new Item(default, IsPause: true);
            foreach (StoreItem kind in kinds) yield return new Item(kind, ahead.Take());
        }
        while (kinds.Count > 0);
    }

    private KeyValueRecord Load(KeyValueRecord record)
    {
        KeyValueRecord whole = record.IsTombstone || ReadAhead is not null ? record : root.Values.LoadOnce(record);
        _written += whole.Digest();
        return whole;
    }

    /// <returns>Bytes of key and value.</returns>
    private int Write(FieldWriter fields, in Item item)
    {
        fields.Byte((byte)item.Kind);
        if (item.Record is { } record) return Write(fields, item.Kind, record);
        if (item.Key is { } key)
        {
            fields.Bytes(key);
            return key.Length;
        }

        if (item.Lease is { } lease)
        {
            fields.Number(lease.Id).Number(lease.TimeToLiveMs).Number(lease.DeadlineMs).Flags(lease.IsImplicit);
            _written += lease.Digest();
            return 0;
        }

        (long revision, long compactRevision, long quotaBytes, LeaseClock clock) = root.Header;
        fields.Number(revision).Number(compactRevision).Number(quotaBytes).Number(clock.NowMs).Number(clock.Term).Number(clock.StampMs);
        _written += root.Header.Digest;
        return 0;
    }

    private int Write(FieldWriter fields, StoreItem kind, KeyValueRecord record)
    {
        KeyValueRecord whole = Load(record);
        WriteVersion(fields, kind, whole);
        return whole.KeyLength + whole.ValueLength;
    }

    private readonly record struct Item(StoreItem Kind, KeyValueRecord? Record = null, LeaseRecord? Lease = null, byte[]? Key = null, bool IsPause = false);
}
