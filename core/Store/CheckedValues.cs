namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A value store that discards long values. A row keeps its value's length and digest, which is enough to verify a snapshot with only the memory that its keys
/// need.
/// </summary>
internal sealed class CheckedValues : IValueStore
{
    public static CheckedValues Instance { get; } = new();

    public ReadOnlyMemory<byte> Load(in Row row) =>
        throw new NotSupportedException("The value cannot be loaded: this store only verifies a snapshot, and does not keep large values.");
}
