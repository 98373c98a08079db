using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Core.Tests.StateMachine;

internal static class TreePuts
{
    public static void Put(this VersionedKeys keys, ReadOnlySpan<byte> key, long revision) => keys.Put(key, [], lease: 0, revision, step: 0, source: default);
}
