using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>A record with the array that had its value when it was found, so that a get needs no object. The default is a key that does not exist.</summary>
internal readonly record struct ResidentRecord(KeyValueRecord? Record, byte[]? Array)
{
    /// <returns>False: the key exists, and its value is not in memory.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TryHold(KeyValueRecord? record, out ResidentRecord held)
    {
        held = new(record, record?.ResidentArray);
        return record is null || held.Array is not null;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public KeyValueEntry ToEntry()
    {
        (KeyValueRecord record, int value) = (Record!, Array!.Length - Record!.ValueLength);
        return new(new(Array, value - record.KeyLength, record.KeyLength), new(Array, value, record.ValueLength), record.ModifyRevision)
        {
            CreateRevision = record.CreateRevision,
            Version = record.Version,
            Lease = record.Lease,
        };
    }
}
