namespace DEngine.Protocol.KeyValue;

/// <summary>The field that a condition compares. The values are stored in the log, and must never change.</summary>
internal enum CompareTarget : byte
{
    Version = 0,
    CreateRevision = 1,
    Revision = 2,
    Value = 3,
    Lease = 4,
}

/// <summary>The comparison that a condition requires. The values are stored in the log, and must never change.</summary>
internal enum CompareResult : byte
{
    Equal = 0,
    Greater = 1,
    Less = 2,
    NotEqual = 3,
}

internal sealed class PutOperation(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, PutOptions options) : TxnOperation
{
    public ReadOnlyMemory<byte> Key => key;

    public ReadOnlyMemory<byte> Value => value;

    public PutOptions Options => options;
}

internal sealed class DeleteOperation(KeyRange keys, bool withPrevious) : TxnOperation
{
    public KeyRange Keys => keys;

    public bool WithPrevious => withPrevious;
}

internal sealed class GetOperation(KeyRange keys, RangeOptions options) : TxnOperation
{
    public KeyRange Keys => keys;

    public RangeOptions Options => options;
}
