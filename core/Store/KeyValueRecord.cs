using System.ComponentModel;
using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// One key with its value, as of one revision. Immutable and owning its bytes, so any thread may keep it for as long as it likes; a change of the key makes
/// a new record.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KeyValueRecord
{
    /// <summary>Begins with the key.</summary>
    private readonly byte[] _bytes;

    private readonly int _keyLength;

    internal KeyValueRecord(byte[] bytes, int keyLength, ReadOnlyMemory<byte> value, in RecordFacts facts) => (_bytes, _keyLength, Value, Facts) = (bytes, keyLength, value, facts);

    public ReadOnlyMemory<byte> Key => new(_bytes, 0, _keyLength);

    public ReadOnlyMemory<byte> Value { get; }

    /// <summary>Index of the entry that created the key (again, if it had been deleted); 1 and up.</summary>
    public long CreateRevision => Facts.CreateRevision;

    /// <summary>Index of the entry that last changed the key; at least <see cref="CreateRevision"/>.</summary>
    public long ModifyRevision => Facts.ModifyRevision;

    /// <summary>1 when the key is created, one more with every change.</summary>
    public long Version => Facts.Version;

    /// <summary>The lease whose end deletes the key; 0: none.</summary>
    public long Lease => Facts.Lease;

    internal ReadOnlySpan<byte> KeyBytes => new(_bytes, 0, _keyLength);

    internal RecordFacts Facts { get; }

    /// <summary>For the <see cref="RecentReads"/>, which set it before they share the record: the hash of the key, and the applied index of the state that was read.</summary>
    internal (uint Hash, long AppliedIndex) Origin { get; set; }

    public override string ToString() => $"{Key.Length}-byte key, version {Version}, revisions {CreateRevision}..{ModifyRevision}";

    /// <summary>Digest of everything about it; equal records have equal ones on every machine.</summary>
    internal ulong Digest() => Facts.Digest(KeyBytes, Value.Span);

    /// <summary>A record as it was, from a snapshot.</summary>
    internal static KeyValueRecord Restore(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long createRevision, long modifyRevision, long version) =>
        new(key.ToArray(), key.Length, value.ToArray(), new RecordFacts(createRevision, modifyRevision, version, Lease: 0));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal KeyValueEntry ToEntry() => Facts.ToEntry(Key, Value);
}
