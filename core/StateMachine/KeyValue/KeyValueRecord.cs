using System.ComponentModel;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// One key with its value, as of one revision. Immutable and owning its bytes, so any thread may keep it for as long as it likes; a change of the key makes
/// a new record.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KeyValueRecord
{
    /// <summary>Stands in <see cref="Previous"/> for versions that a compaction has dropped.</summary>
    internal static readonly KeyValueRecord Compacted = new(ReadOnlyMemory<byte>.Empty, 0, default);

    /// <summary>Values up to this length stay in memory: their digest and address would take as much.</summary>
    internal const int ResidentBytesMax = 32;

    /// <summary>From the start of the object to the end of its fields.</summary>
    internal const int FieldBytes = 80;

    private const int LengthBits = 27, LengthMask = (1 << LengthBits) - 1;

    /// <summary>
    /// Ends with key and value: one array, because the garbage collector pays for each object. Where a paged store has evicted the value, it is the key
    /// alone. One load gives either, so readers need no lock; such a store hands out copies of its records.
    /// </summary>
    private byte[] _array;

    /// <summary>The lengths of key and value, and the step.</summary>
    private readonly long _sizes;

    /// <summary>The bytes are the key and then the value, and never change.</summary>
    internal KeyValueRecord(ReadOnlyMemory<byte> bytes, int keyLength, in RecordFacts facts)
        : this(SizesOf(keyLength, bytes.Length - keyLength), ArrayEndingWith(bytes), facts)
    {
    }

    private KeyValueRecord(long sizes, byte[] array, in RecordFacts facts) => (_array, _sizes, Facts) = (array, sizes, facts);

    public ReadOnlyMemory<byte> Key => _array is var array ? array.AsMemory(StartIn(array), KeyLength) : default;

    public ReadOnlyMemory<byte> Value => _array.AsMemory(^ValueLength..);

    /// <summary>Index of the entry that created the key (again, if it had been deleted); 1 and up.</summary>
    public long CreateRevision => Facts.CreateRevision;

    /// <summary>Index of the entry that last changed the key; at least <see cref="CreateRevision"/>.</summary>
    public long ModifyRevision => Facts.ModifyRevision;

    /// <summary>1 when the key is created, one more with every change.</summary>
    public long Version => Facts.Version;

    /// <summary>The lease whose end deletes the key; 0: none.</summary>
    public long Lease => Facts.Lease;

    internal ReadOnlySpan<byte> KeyBytes => _array is var array ? array.AsSpan(StartIn(array), KeyLength) : default;

    /// <summary>Known without a cache miss.</summary>
    internal int KeyLength => (int)_sizes & LengthMask;

    internal int ValueLength => (int)(_sizes >> LengthBits) & LengthMask;

    /// <summary>The key and then the value.</summary>
    internal ReadOnlyMemory<byte> Bytes => _array.AsMemory(^(KeyLength + ValueLength)..);

    /// <summary>A paged store has it in a page, and may let go of it.</summary>
    internal bool HasLongValue => ValueLength > ResidentBytesMax;

    /// <summary>Its number among the versions of a paged store, from 1, given before it is published. It stays when the version moves to another page.</summary>
    internal long Address { get; set; }

    /// <summary>Its <see cref="Digest"/> when a paged store got it, given before it is published. It stands in for an evicted value.</summary>
    internal ulong KeptDigest { get; set; }

    internal RecordFacts Facts { get; }

    /// <summary>The key was deleted at <see cref="ModifyRevision"/>. Only history holds such records.</summary>
    internal bool IsTombstone => Version == 0;

    /// <summary>The step of the transaction that made it, which orders the changes of one revision.</summary>
    internal int Step
    {
        get => (int)(_sizes >>> (2 * LengthBits));
        init => _sizes |= (long)value << (2 * LengthBits);
    }

    /// <summary>
    /// The version before; null: there was none. This is the one field of a record that is written after a publish: a compaction sets it to <see cref="Compacted"/>, so that
    /// memory is freed. A reader needs no fence for that, because either value gives a right answer: the old version, or "compacted".
    /// </summary>
    internal KeyValueRecord? Previous { get; set; }

    public override string ToString() => $"{KeyBytes.Length}-byte key, version {Version}, revisions {CreateRevision}..{ModifyRevision}";

    /// <summary>Digest of everything about it; equal records have equal ones on every machine.</summary>
    internal ulong Digest()
    {
        byte[] array = Volatile.Read(ref _array);
        return HasValue(array) ? Facts.Digest(array.AsSpan(StartIn(array), KeyLength), array.AsSpan(^ValueLength..)) : KeptDigest;
    }

    /// <summary>A record whose value is on disk.</summary>
    internal static KeyValueRecord Evicted(ReadOnlySpan<byte> key, int valueLength, in RecordFacts facts, int step, ulong digest) =>
        new(SizesOf(key.Length, valueLength), key.ToArray(), facts) { Step = step, KeptDigest = digest };

    /// <summary>A copy that keeps its value, whatever is evicted later; null: the value is not in memory.</summary>
    internal KeyValueRecord? TryCopy() => ResidentArray is { } array ? CopyWith(array) : null;

    /// <summary>What ends with key and value; null: the value is not in memory.</summary>
    internal byte[]? ResidentArray => Volatile.Read(ref _array) is var array && HasValue(array) ? array : null;

    /// <param name="array">Ends with its key and value.</param>
    internal KeyValueRecord CopyWith(byte[] array) => new(_sizes, array, Facts);

    /// <summary>The key in an array of its own, which never changes. A record whose value is empty or on disk shares the array that it has.</summary>
    internal byte[] KeyArray() => _array is var array && array.Length == KeyLength ? array : KeyBytes.ToArray();

    /// <summary>Lets go of a value that is longer than <see cref="ResidentBytesMax"/>. Any thread.</summary>
    /// <remarks>It takes the key of the version before it, if that is evicted too, and so costs the collector one object.</remarks>
    internal void Evict() => Volatile.Write(ref _array, Previous?._array is { } earlier && earlier.Length == KeyLength ? earlier : KeyBytes.ToArray());

    /// <summary>Takes its value back into memory, as key and value. Any thread.</summary>
    internal void Reside(byte[] bytes) => Volatile.Write(ref _array, bytes);

    internal static KeyValueRecord Create(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long revision) => Restore(key, value, revision, revision, 1);

    /// <summary>A record as it was, from a snapshot.</summary>
    internal static KeyValueRecord Restore(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long createRevision, long modifyRevision, long version) =>
        new((byte[])[.. key, .. value], key.Length, new RecordFacts(createRevision, modifyRevision, version, Lease: 0));

    /// <summary>This record with its value, for a store that keeps values elsewhere.</summary>
    /// <param name="bytes">Taken over. The value is behind room for the key.</param>
    internal KeyValueRecord WithStoredValue(byte[] bytes)
    {
        KeyBytes.CopyTo(bytes);
        return new KeyValueRecord(bytes, KeyLength, Facts) { Step = Step };
    }

    internal static void PrefetchFields(KeyValueRecord? record) => Prefetch.Object(record, FieldBytes);

    /// <inheritdoc cref="Prefetch.Distance"/>
    internal int DistanceOfBytes => Prefetch.Distance(this, _array);

    internal void PrefetchBytes() => Prefetch.Array(_array, KeyLength + ValueLength);

    internal void PrefetchLength() => Prefetch.Object(_array, bytes: 16);

    internal void AddTo(ref StateHash hash) => Facts.AddTo(ref hash, KeyBytes, Value.Span);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal KeyValueEntry ToEntry(bool withValue = true) =>
        new(Key, withValue ? Value : default, ModifyRevision) { CreateRevision = CreateRevision, Version = Version, Lease = Lease };

    private static long SizesOf(int keyLength, int valueLength)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(keyLength | valueLength, LengthMask, nameof(valueLength));
        return ((long)valueLength << LengthBits) | (uint)keyLength;
    }

    private static byte[] ArrayEndingWith(ReadOnlyMemory<byte> bytes) =>
        MemoryMarshal.TryGetArray(bytes, out ArraySegment<byte> part) && part.Offset + part.Count == part.Array!.Length ? part.Array : bytes.ToArray();

    private bool HasValue(byte[] array) => array.Length >= KeyLength + ValueLength;

    private int StartIn(byte[] array) => Math.Max(0, array.Length - KeyLength - ValueLength);
}

/// <summary>What a record has beside key and value. A tombstone has only its <paramref name="ModifyRevision"/>.</summary>
internal readonly record struct RecordFacts(long CreateRevision, long ModifyRevision, long Version, long Lease)
{
    public static RecordFacts OfTombstone(long revision) => new(0, revision, 0, 0);

    /// <param name="current">What the put replaces; null: the key does not exist.</param>
    /// <param name="revision">Of the put.</param>
    /// <param name="lease">0: none.</param>
    public static RecordFacts OfPut(KeyValueRecord? current, long revision, long lease) =>
        new(current?.CreateRevision ?? revision, revision, (current?.Version ?? 0) + 1, lease);

    public ulong Digest(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var hash = default(StateHash);
        AddTo(ref hash, key, value);
        return hash.Value();
    }

    /// <summary>A record without a lease has the digest that it has at feature level 0.1.</summary>
    public void AddTo(ref StateHash hash, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        hash.Add(key);
        hash.Add(value);
        hash.Add((ulong)CreateRevision);
        hash.Add((ulong)ModifyRevision);
        hash.Add((ulong)Version);
        if (Lease != 0) hash.Add((ulong)Lease);
    }
}
