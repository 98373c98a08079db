using System.Runtime.InteropServices;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Core.Tests;

internal static class StoreMemory
{
    /// <summary>Changes a value where the store keeps it, as faulty memory would. A get would return only a copy.</summary>
    public static void FlipBit(IStore store, ReadOnlySpan<byte> key)
    {
        Assert.True(store.Engine.Keys.Live.Find(key)!.Value.TryGetValue(out ReadOnlyMemory<byte> value));
        MemoryMarshal.AsMemory(value).Span[0] ^= 1;
    }
}
