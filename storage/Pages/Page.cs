using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>
/// A file of versions that never changes (docs/snapshot-format.md): their values, then a summary of all else. It is a part of the index too, for it knows which
/// of its versions are alive. The snapshots' thread, but for what readers set when they meet damage.
/// </summary>
/// <param name="head">What a checkpoint says of the file.</param>
/// <param name="slots">How many versions it holds.</param>
internal sealed class Page(PageHead head, int slots)
{
    /// <summary>About what a version takes in the summary beside its key.</summary>
    private const int EntryBytes = 24;

    private volatile bool _isFlawed;
    private volatile string? _damage;

    public PageHead Head => head;

    public long Number => head.Number;

    /// <summary>In the order of the file; null: that version is dead.</summary>
    public KeyValueRecord?[] Records { get; } = new KeyValueRecord?[slots];

    public int LiveCount { get; private set; }

    public long LiveBytes { get; private set; }

    /// <summary>Of all that it holds, in the measure of <see cref="LiveBytes"/>.</summary>
    public long Bytes { get; private set; }

    public long NewestRevision { get; private set; }

    public long OldestRevision { get; private set; } = long.MaxValue;

    /// <summary>The file is damaged, and is to be written again from what memory and checksums can give.</summary>
    public bool IsFlawed
    {
        get => _isFlawed;
        set => _isFlawed = value;
    }

    /// <summary>Names the last value of it that could not be read.</summary>
    public string? Damage
    {
        get => _damage;
        set => _damage = value;
    }

    public static long BytesOf(KeyValueRecord record) => EntryBytes + record.KeyLength + (long)record.ValueLength;

    /// <summary>The page becomes the place of a version.</summary>
    public void Add(int slot, long offset, KeyValueRecord record)
    {
        Records[slot] = record;
        (LiveCount, LiveBytes, NewestRevision) = (LiveCount + 1, LiveBytes + BytesOf(record), Math.Max(NewestRevision, record.ModifyRevision));
        (Bytes, OldestRevision) = (Bytes + BytesOf(record), Math.Min(OldestRevision, record.ModifyRevision));
        record.Place = new PagePlace(PagePlace.KeyOf(Number), slot, offset).Packed;
    }

    public void AddDead(int keyLength, int valueLength) => Bytes += EntryBytes + keyLength + (long)valueLength;

    public void Remove(int slot)
    {
        (LiveCount, LiveBytes) = (LiveCount - 1, LiveBytes - BytesOf(Records[slot]!));
        Records[slot] = null;
    }
}

/// <summary>Where a page's summary is, and what it must come to.</summary>
/// <param name="Number">In the file's name.</param>
/// <param name="SummaryOffset">Behind the values.</param>
/// <param name="SummaryLength">The file ends with it.</param>
/// <param name="Checksum">CRC-32C of the summary, which finds a flipped bit.</param>
/// <param name="Hash">XXH3 of the summary, which has the last word.</param>
internal readonly record struct PageHead(long Number, long SummaryOffset, int SummaryLength, uint Checksum, ulong Hash)
{
    public long FileBytes => SummaryOffset + SummaryLength;
}

/// <summary>A version's address, in one word, so that a reader sees the old one or the new one when the version is moved.</summary>
/// <param name="Key">The low bits of the page's number, which no other page of the state shares; never 0.</param>
/// <param name="Slot">Among the page's versions.</param>
/// <param name="Offset">Of the value's checksum in the file.</param>
internal readonly record struct PagePlace(int Key, int Slot, long Offset)
{
    /// <summary>Of a version that is in no page yet, and of one that has died before it got into one.</summary>
    public const long Unwritten = 0, Dropped = 1;

    public const int SlotsMax = 1 << SlotBits;
    public const long OffsetMax = 1L << OffsetBits;

    private const int KeyBits = 20, SlotBits = 18, OffsetBits = 26;

    public long Packed => ((long)Key << (SlotBits + OffsetBits)) | ((long)Slot << OffsetBits) | Offset;

    public static int KeyOf(long number) => (int)number & ((1 << KeyBits) - 1);

    public static PagePlace Of(KeyValueRecord record) => record.Place is var packed
        ? new((int)(packed >>> (SlotBits + OffsetBits)), (int)(packed >> OffsetBits) & (SlotsMax - 1), packed & (OffsetMax - 1)) : default;
}
