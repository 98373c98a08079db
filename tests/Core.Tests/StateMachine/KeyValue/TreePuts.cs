using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Core.Tests.StateMachine;

internal static class TreePuts
{
    public static void Put(this KeyValueTree tree, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long revision) =>
        tree.Add(KeyValueRecord.Create(key, value, revision));
}
