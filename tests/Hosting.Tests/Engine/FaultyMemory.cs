using System.Runtime.InteropServices;
using System.Text;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Hosting.Tests.Engine;

internal static class FaultyMemory
{
    /// <summary>Changes a value where the node keeps it. A get would return only a copy.</summary>
    public static void FlipBit(EmbeddedEngine engine, string key)
    {
        using StoreView view = engine.Parts.Store.Service.Store!.Open();
        MemoryMarshal.AsMemory(view.Root.Values.Load(TreeReader.Find(view.Root.Tree, Encoding.UTF8.GetBytes(key))!.Value)).Span[0] ^= 1;
    }
}
