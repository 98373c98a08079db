namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Keeps no long value. A row has the length and the digest, which is enough to judge a snapshot in the memory of its keys.</summary>
internal sealed class CheckedValues : IValueStore
{
    public static CheckedValues Instance { get; } = new();

    public ReadOnlyMemory<byte> Load(in Row row) =>
        throw new NotSupportedException("The value cannot be loaded: this store only verifies a snapshot, and does not keep large values.");
}
