using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.World;

/// <summary>
/// A hash of everything that happened in a run, in order. Two runs with the same hash behaved identically. The hash must not depend on the machine, the runtime
/// version or the process.
/// </summary>
internal struct TraceHash
{
    private ulong _state;

    public readonly ulong Value => _state;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Add(ulong value)
    {
        // FNV-1a over 64-bit words with a rotation, so that every bit of a word reaches every bit of the state after two words.
        _state = ulong.RotateLeft((_state ^ value) * 0x100000001B3, 23) + 0x9E3779B97F4A7C15;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Add(in SimulationEvent happened, TimeSpan now)
    {
        Add((ulong)now.Ticks);
        Add(((ulong)happened.Kind << 32) ^ ((ulong)(uint)happened.Node << 16) ^ (uint)happened.From);
        Add((ulong)happened.Number);
        if (happened.Frame is { Bytes: var bytes }) Add(((ulong)bytes.Length << 32) | Crc32C.Compute(bytes));
    }

    public void Add(NodeResponse response)
    {
        Add(((ulong)response.Status << 48) | ((ulong)response.Outcome << 40) | ((ulong)response.ReadStatus << 32) | Crc32C.Compute(response.Reply));
        Add(Crc32C.Compute(MemoryMarshal.AsBytes(response.Value.AsSpan())));
        foreach (KeyValueRecord record in response.FirstPage) Add(record.Digest());
    }
}
